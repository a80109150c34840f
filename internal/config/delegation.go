package config

import "time"

func delegationSettings() []Setting {
	const prefix = "delegation.token."
	return []Setting{
		textSetting(prefix+"secret.key", func(c *Config) *string { return &c.Delegation.SecretKey }).inKafka().alias(prefix + "master.key").secret().
			unset("tokens are disabled").help("key from which delegation tokens are derived; a new key invalidates all tokens"),
		millisSetting(prefix+"max.lifetime.ms", 1, func(c *Config) *time.Duration { return &c.Delegation.MaxLifetime }).inKafka().
			help("age beyond which a token cannot be renewed"),
		millisSetting(prefix+"expiry.time.ms", 1, func(c *Config) *time.Duration { return &c.Delegation.RenewPeriod }).inKafka().
			help("validity of a token after its creation or renewal"),
		millisSetting(prefix+"expiry.check.interval.ms", 1, func(c *Config) *time.Duration { return &c.Delegation.CheckInterval }).inKafka().
			help("interval at which expired tokens are deleted"),
	}
}
