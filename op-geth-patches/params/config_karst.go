// Copyright 2026 The op-shared-sequencer Authors
// This file is an addition to the go-ethereum library.
//
// It is free software: you can redistribute it and/or modify it under the terms
// of the GNU Lesser General Public License as published by the Free Software
// Foundation, either version 3 of the License, or (at your option) any later
// version.
//
// It is distributed in the hope that it will be useful, but WITHOUT ANY WARRANTY;
// without even the implied warranty of MERCHANTABILITY or FITNESS FOR A
// PARTICULAR PURPOSE. See the GNU Lesser General Public License for more details.
//
// You should have received a copy of the GNU Lesser General Public License along
// with the go-ethereum library. If not, see <http://www.gnu.org/licenses/>.

package params

// DropOsaka takes Osaka out of the config of an OP Stack chain.
//
// op-deployer writes Karst's time to osakaTime. op-reth ignores that key, and lacks Osaka's limit on the size of a
// block (EIP-7934). Here the key would activate that limit, and would stay behind if Karst's time is changed.
func (c *ChainConfig) DropOsaka() {
	if c != nil && c.IsOptimism() {
		c.OsakaTime = nil
	}
}
