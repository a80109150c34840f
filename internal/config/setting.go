package config

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"kaasd/internal/input/bytesize"
	"kaasd/internal/input/duration"
	"kaasd/internal/metadata"
)

// Setting defines one setting. Its flag, variables, range check, documentation and entry
// in DescribeConfigs are derived from it. Its default is the value of its field in Default.
type Setting struct {
	Key     string // the name in a configuration file
	Type    string
	Default string // in the syntax of a value
	Choices []string
	Live    bool // SIGHUP applies a change
	Secret  bool // never printed, and has no flag because command lines are public
	Help    string
	Section string // heading in help output

	whenUnset string   // describes the behavior without a value
	separator string   // between list items; empty means a comma
	kafka     bool     // Key is a Kafka property, so KAFKA_ variables apply
	aliases   []string // other Kafka property names, highest precedence first
	variables []string // variables of container images that name no property
	apply     func(c *Config, text string) error
	format    func(c *Config) string // the inverse of apply; may be nil
	derive    func(c *Config) string // the effective value if none is set; may be nil

	kafkaType metadata.Type // in DescribeConfigs
	describe  bool          // DescribeConfigs reports it, which requires format
}

// The values of Setting.Type. They appear in JSON output.
const (
	TypeText     = "text"
	TypeList     = "list"
	TypeInt      = "whole number"
	TypeSize     = "size"
	TypeDuration = "duration"
	TypeBool     = "boolean"
	TypeChoice   = "choice"
	TypeMillis   = "milliseconds"
)

var (
	flagName          = strings.NewReplacer(".", "-", "_", "-")
	variableName      = strings.NewReplacer(".", "_", "-", "_")
	kafkaVariableName = strings.NewReplacer(".", "_", "_", "__", "-", "___")
)

// Flag returns the flag name without leading dashes, or "" for a secret.
func (s Setting) Flag() string {
	if s.Secret {
		return ""
	}
	return flagName.Replace(s.Key)
}

// Variable returns the name of the KAASD_ variable.
func (s Setting) Variable() string { return "KAASD_" + strings.ToUpper(variableName.Replace(s.Key)) }

// KafkaVariables returns the variables that Kafka's container images use for the
// setting, without the KAFKA_CFG_ forms.
func (s Setting) KafkaVariables() []string {
	var names []string
	for _, name := range s.kafkaNames() {
		names = append(names, kafkaVariable(name))
	}
	return append(names, s.variables...)
}

func kafkaVariable(property string) string {
	return "KAFKA_" + strings.ToUpper(kafkaVariableName.Replace(property))
}

func (s Setting) kafkaNames() []string {
	if s.kafka {
		return append([]string{s.Key}, s.aliases...)
	}
	return s.aliases
}

// Description returns the help text and what an empty default means.
func (s Setting) Description() string {
	if s.whenUnset != "" && s.Default == "" {
		return s.Help + " (default: " + s.whenUnset + ")"
	}
	return s.Help
}

func (s Setting) help(text string) Setting         { s.Help = text; return s }
func (s Setting) unset(text string) Setting        { s.whenUnset = text; return s }
func (s Setting) inKafka() Setting                 { s.kafka = true; return s }
func (s Setting) alias(names ...string) Setting    { s.aliases = names; return s }
func (s Setting) variable(names ...string) Setting { s.variables = names; return s }
func (s Setting) live() Setting                    { s.Live = true; return s }
func (s Setting) described() Setting               { s.describe = true; return s }
func (s Setting) defaultText(text string) Setting  { s.Default = text; return s }
func (s Setting) secret() Setting                  { s.Secret = true; return s }

func (s Setting) derived(f func(*Config) string) Setting { s.derive = f; return s }

// defaultConfig must not be modified.
var defaultConfig = sync.OnceValue(func() Config { return Config{Broker: Default(), LogFormat: autoLogFormat} })

const autoLogFormat = "auto"

// newSetting returns a setting that stores its parsed value in a field. format may be nil.
func newSetting[T any](key, typ string, field func(*Config) *T, parse func(string) (T, error), format func(T) string) Setting {
	s := Setting{Key: key, Type: typ, kafkaType: metadata.String, apply: func(c *Config, text string) error {
		v, err := parse(text)
		if err == nil {
			*field(c) = v
		}
		return err
	}}
	if format != nil {
		s.format = func(c *Config) string { return format(*field(c)) }
		s.Default = s.format(new(defaultConfig()))
	}
	return s
}

// upTo sets the type of a number in DescribeConfigs by its maximum.
func (s Setting) upTo(highest int64) Setting {
	s.kafkaType = metadata.Int
	if highest > math.MaxInt32 {
		s.kafkaType = metadata.Long
	}
	return s
}

func formatText[T ~string](v T) string { return string(v) }

func formatInt[T ~int | ~int32 | ~int64](v T) string { return strconv.FormatInt(int64(v), 10) }

// deferredSetting returns a setting that the loader interprets together with
// related ones.
func deferredSetting(key, typ, def string) Setting {
	return Setting{Key: key, Type: typ, Default: def, apply: func(*Config, string) error { return nil }}
}

func textSetting(key string, field func(*Config) *string) Setting {
	return newSetting(key, TypeText, field, func(text string) (string, error) { return text, nil }, formatText)
}

func listSetting(key string, field func(*Config) *[]string) Setting {
	parse := func(text string) ([]string, error) { return SplitList(text, ","), nil }
	s := newSetting(key, TypeList, field, parse, func(items []string) string { return strings.Join(items, ",") })
	s.kafkaType = metadata.List
	return s
}

// SplitList splits text at separator, trims the items and drops empty ones.
func SplitList(text, separator string) []string {
	var items []string
	for item := range strings.SplitSeq(text, separator) {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func choiceSetting[T ~string](key string, choices []string, field func(*Config) *T) Setting {
	s := newSetting(key, TypeChoice, field, func(text string) (T, error) { return T(text), checkChoice(text, choices) }, formatText)
	s.Choices = choices
	return s
}

func checkChoice(text string, choices []string) error {
	if !slices.Contains(choices, text) {
		return fmt.Errorf("%q is not one of %s", text, strings.Join(choices, ", "))
	}
	return nil
}

func boolSetting(key string, field func(*Config) *bool) Setting {
	s := newSetting(key, TypeBool, field, func(text string) (bool, error) {
		v := strings.EqualFold(text, "true")
		if !v && !strings.EqualFold(text, "false") {
			return false, fmt.Errorf("%q is not true or false", text)
		}
		return v, nil
	}, strconv.FormatBool)
	s.kafkaType = metadata.Boolean
	return s
}

func intSetting[T ~int | ~int32](key string, lo, hi int64, field func(*Config) *T) Setting {
	return newSetting(key, TypeInt, field, func(text string) (T, error) {
		v, err := parseInt(text, lo, hi)
		return T(v), err
	}, formatInt).upTo(hi)
}

func parseInt(text string, lo, hi int64) (int64, error) {
	v, err := strconv.ParseInt(text, 10, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		return 0, fmt.Errorf("%q is not an integer", text)
	}
	if err != nil || v < lo || v > hi {
		return 0, fmt.Errorf("%s is not between %d and %d", text, lo, hi)
	}
	return v, nil
}

// sizeSetting writes its value with format, which is formatInt for a Kafka setting.
func sizeSetting[T int | int64](key string, lo, hi int64, field func(*Config) *T, format func(T) string) Setting {
	return newSetting(key, TypeSize, field, func(text string) (T, error) {
		v, err := parseBytes(text, lo, hi)
		return T(v), err
	}, format).upTo(hi)
}

func formatSize(v int64) string { return strings.ReplaceAll(bytesize.Format(float64(v)), " ", "") }

func parseBytes(text string, lo, hi int64) (int64, error) {
	v, err := bytesize.Parse(text)
	if err != nil {
		return 0, err
	}
	if v != float64(int64(v)) || int64(v) < lo || int64(v) > hi {
		return 0, fmt.Errorf("%q is not a whole number of bytes between %d and %d", text, lo, hi)
	}
	return int64(v), nil
}

func durationSetting(key string, lo time.Duration, field func(*Config) *time.Duration) Setting {
	parse := func(text string) (time.Duration, error) { return parseDuration(text, lo) }
	return newSetting(key, TypeDuration, field, parse, formatDuration)
}

// durationOrWordSetting also accepts word, which may be empty, and stores it as special.
func durationOrWordSetting(key string, lo time.Duration, word string, special time.Duration, field func(*Config) *time.Duration) Setting {
	parse := func(text string) (time.Duration, error) {
		if text == word {
			return special, nil
		}
		v, err := parseDuration(text, lo)
		if err != nil && word != "" {
			err = fmt.Errorf("%w; %s is also accepted", err, word)
		}
		return v, err
	}
	return newSetting(key, TypeDuration, field, parse, func(v time.Duration) string {
		if v == special {
			return word
		}
		return formatDuration(v)
	})
}

func parseDuration(text string, lo time.Duration) (time.Duration, error) {
	v, err := duration.Parse(text)
	if err != nil {
		return 0, err
	}
	if v < lo {
		return 0, fmt.Errorf("%q is shorter than %s", text, duration.Format(lo))
	}
	return v, nil
}

// formatDuration uses a single unit and no days, because programs parse these values with
// time.ParseDuration.
func formatDuration(d time.Duration) string {
	switch {
	case d > 0 && d%time.Hour == 0:
		return formatInt(d/time.Hour) + "h"
	case d > time.Minute && d%time.Minute == 0:
		return formatInt(d/time.Minute) + "m"
	case d%time.Second == 0:
		return formatInt(d/time.Second) + "s"
	}
	return d.String()
}

// millisSetting clamps its value to [0, Never], because Kafka
// configurations disable a timer with -1 or Long.MAX_VALUE.
func millisSetting(key string, lo int64, field func(*Config) *time.Duration) Setting {
	return newSetting(key, TypeMillis, field, func(text string) (time.Duration, error) {
		v, err := parseInt(text, lo, math.MaxInt64)
		return time.Duration(min(max(v, 0), Never.Milliseconds())) * time.Millisecond, err
	}, formatMillis).upTo(math.MaxInt64)
}

func formatMillis(d time.Duration) string {
	if d >= Never {
		return maxLong
	}
	return formatInt(d.Milliseconds())
}

func secondsSetting(key string, field func(*Config) *time.Duration) Setting {
	return newSetting(key, TypeInt, field, func(text string) (time.Duration, error) {
		v, err := parseInt(text, 1, math.MaxInt32)
		return time.Duration(v) * time.Second, err
	}, func(d time.Duration) string { return formatInt(d / time.Second) }).upTo(math.MaxInt32)
}
