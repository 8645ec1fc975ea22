package config

import "github.com/ethereum-optimism/optimism/op-node/rollup/driver"

// Administration keeps what an administrator has switched, across starts of a node.
type Administration interface {
	// Settings amends those of a driver that is being made.
	Settings(driver.Config) driver.Config
	// API has methods that replace those of the same name in the namespace admin.
	API(*driver.Driver) any
}

// Administered returns the configuration with which a new driver starts.
func (cfg *Config) Administered() *Config {
	if cfg.Administration == nil {
		return cfg
	}
	amended := *cfg
	amended.Driver = cfg.Administration.Settings(cfg.Driver)
	return &amended
}
