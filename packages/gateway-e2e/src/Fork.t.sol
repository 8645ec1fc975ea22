// SPDX-License-Identifier: MIT
pragma solidity 0.8.25;

import { CHEATS } from "@op-shared-sequencer/sdk/contracts/testing/Cheats.sol";
import { bubble } from "@op-shared-sequencer/sdk/contracts/testing/StandInProxies.sol";
import { Sync } from "@op-shared-sequencer/sdk/contracts/v2/Sync.sol";
import { useSyncGateway } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncGateway.sol";
import { installSyncStandIn } from "@op-shared-sequencer/sdk/contracts/v2/testing/SyncStandInV2.sol";

interface Environment {
    function envAddress(string calldata) external view returns (address);
}

/// @notice At one address on all rollups.
contract Player {
    uint256 public hits;

    /// @notice Passes the call and its ether along the chains, and returns the last one's hits.
    function pass(uint256[] calldata _chains) public payable returns (uint256) {
        hits++;
        if (_chains.length == 0) return hits;
        require(_chains[0] != 0, "<b>out</b>");
        return on(_chains[0]).pass{ value: msg.value }(_chains[1:]);
    }

    function watch(uint256 _chain) external returns (uint256 before_, uint256 after_) {
        before_ = on(_chain).hits();
        on(_chain).pass(new uint256[](0));
        after_ = on(_chain).hits();
    }

    function hide(uint256 _chain) external {
        try on(_chain).hits() { } catch { }
    }

    function on(uint256 _chain) public returns (Player) {
        return Player(Sync.at(_chain, address(this)));
    }
}

/// @notice Runs on a fork of 901, after its router has been used.
contract ForkTest {
    Player a;
    Player b;
    uint256[] path;

    function setUp() external {
        a = Player(Environment(address(CHEATS)).envAddress("PLAYER"));
        b = a.on(902);
        useSyncGateway();
    }

    function test_standIn() external {
        installSyncStandIn();
        path = [902, 903];
        uint256 before = a.hits();
        require(a.pass(path) == before + 3);
    }

    function test_callbacksOverThreeChains() external {
        (uint256 onA, uint256 onB) = (a.hits(), b.hits());
        path = [902, 901, 902, 903, 902, 901];
        require(a.pass{ value: 5 }(path) == onA + 3 && address(a).balance == 5);
        require(b.hits() == onB + 3);
    }

    function test_remoteContractReadsItsWrites() external {
        for (uint256 chain = 901; chain <= 903; chain += 2) {
            (uint256 before, uint256 then) = b.watch(chain);
            require(then == before + 1);
        }
    }

    function test_revertsTakeRemoteWritesBack() external {
        uint256 before = b.hits();
        path = [903, 0];
        (bool ok, bytes memory why) = Sync.tryCall(address(b), 0, abi.encodeCall(b.pass, (path)));
        require(!ok && keccak256(why) == keccak256(abi.encodeWithSignature("Error(string)", "<b>out</b>")));
        try this.regret() { } catch { }
        require(b.hits() == before);
    }

    function test_hiddenReportIsAnError() external {
        (bool ok, bytes memory why) = address(b).call(abi.encodeCall(b.hide, (901)));
        require(!ok && bytes4(why) == bytes4(keccak256("CheatcodeError(string)")));
    }

    function regret() external {
        b.pass(new uint256[](0));
        bubble("");
    }
}
