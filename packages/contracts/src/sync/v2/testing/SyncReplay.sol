// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Contracts
import { bubble } from "../../testing/StandInProxies.sol";
import { Request, StandInRouterV2 } from "./StandInRouterV2.sol";

// Has the encoded steps as its code, where every frame can read them.
address constant STEPS = address(uint160(uint256(keccak256("SyncReplay.steps"))));

/// @title SyncReplay
/// @notice Takes the router's place in an eth_call on another chain. It repeats all that a script has done there, and
///         reports what happens next: the newest call ends, or calls another chain.
contract SyncReplay is StandInRouterV2 {
    /// @custom:value Arrives A request arrives.
    /// @custom:value Returns The innermost write to another chain returns.
    /// @custom:value Answer  The outcome of a read, or of a write that reverts. It holds until the next step of another kind.
    enum Kind {
        Arrives,
        Returns,
        Answer
    }

    /// @custom:field key Of an answer: the hash of its request.
    struct Step {
        Kind kind;
        bytes32 key;
        bool ok;
        bytes data;
    }

    /// @custom:field data The result if the call has ended, else the request that it waits for.
    struct Report {
        uint256 blockNumber;
        bool ended;
        bool ok;
        bytes data;
    }

    /// @notice Carries a report out through the contracts that wait.
    error Reported(Report report);

    /// @notice Repeats the steps.
    function run() external returns (Report memory) {
        (, bytes memory thrown) = address(this).call(abi.encodeCall(this.serve, ()));
        if (bytes4(thrown) != Reported.selector) bubble(thrown);
        assembly ("memory-safe") {
            return(add(thrown, 36), sub(mload(thrown), 4))
        }
    }

    /// @notice Makes the calls that arrive, until a write of this chain returns.
    function serve() external onlySelf returns (bytes memory result_) {
        Step[] memory steps = _steps();
        for (uint256 i = _next(steps);;) {
            assembly ("memory-safe") {
                tstore(1, add(i, 1))
            }
            if (steps[i].kind == Kind.Returns) return steps[i].data;
            uint256 before = gasleft();
            (bool ok, bytes memory result) = _perform(abi.decode(steps[i].data, (Request)));
            if (!ok && bytes4(result) == Reported.selector) bubble(result);
            require(
                gasleft() > before * 2 / 3,
                "SyncGateway: a remote contract ran out of gas, or hid the revert of its own remote call: use cast send for this call"
            );
            i = _next(steps);
            if (!ok || i == steps.length) _report(true, ok, result);
        }
    }

    function _remote(Request memory _request) internal override returns (bool, bytes memory) {
        Step[] memory steps = _steps();
        bytes memory encoded = abi.encode(_request);
        uint256 next = _next(steps);
        for (uint256 i = _cursor(); i < next; i++) {
            if (steps[i].key == keccak256(encoded)) return (steps[i].ok, steps[i].data);
        }
        if (next == steps.length) _report(false, false, encoded);
        return (true, this.serve());
    }

    function _proxy(uint256 _chainId, address _account) internal override returns (address proxy_) {
        proxy_ = proxyOf(_chainId, _account);
        if (proxy_.code.length > 0) return proxy_;
        bytes memory code = _initCode(_chainId, _account);
        assembly ("memory-safe") {
            pop(create2(0, add(code, 32), mload(code), 0))
        }
    }

    function _report(bool _ended, bool _ok, bytes memory _data) private view {
        // A static write burns its gas, by which serve notices a contract that catches the report.
        (bool wrote,) = address(this).staticcall{ gas: gasleft() / 2 }(abi.encodeCall(this.write, ()));
        assert(!wrote);
        revert Reported(Report(block.number, _ended, _ok, _data));
    }

    function _cursor() private view returns (uint256 at_) {
        assembly ("memory-safe") {
            at_ := tload(1)
        }
    }

    /// @notice The first step from the cursor on that is no answer.
    function _next(Step[] memory _all) private view returns (uint256 at_) {
        at_ = _cursor();
        while (at_ < _all.length && _all[at_].kind == Kind.Answer) at_++;
    }

    function _steps() private view returns (Step[] memory) {
        return abi.decode(STEPS.code, (Step[]));
    }
}
