package integration

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"kaasd/internal/codec"
	"kaasd/internal/kafka"
)

// shape is a response without its concrete values. It maps each field path to the set of
// structs found there, with fields reduced to an error code or a class such as "null",
// "empty" or "negative".
type shape map[string]map[string]bool

func shapeOf(m codec.Message) shape {
	s := shape{}
	s.add("response", reflect.ValueOf(m).Elem())
	return s
}

// ignoredFields are not part of a shape.
var ignoredFields = map[string]bool{"ThrottleTimeMs": true, "Documentation": true}

func (s shape) add(path string, v reflect.Value) {
	var kinds []string
	failed := hasFailed(v)
	for i := range v.NumField() {
		name := v.Type().Field(i).Name
		if ignoredFields[name] || failed && strings.HasSuffix(name, "Message") {
			continue // kaasd has its own error messages
		}
		if kind := s.field(path+"."+name, v.Field(i)); kind != "" {
			kinds = append(kinds, name+"="+kind)
		}
	}
	if s[path] == nil {
		s[path] = map[string]bool{}
	}
	s[path][strings.Join(kinds, " ")] = true
}

func hasFailed(v reflect.Value) bool {
	code := v.FieldByName("ErrorCode")
	return code.IsValid() && code.Interface().(kafka.Code) != kafka.NoError
}

// field returns the class of a value and adds nested structs under their own path.
func (s shape) field(path string, v reflect.Value) string {
	switch x := v.Interface().(type) {
	case kafka.Code:
		return x.String()
	case codec.Records:
		return kindOf(x.Bytes == nil, len(x.Bytes))
	case kafka.TopicID:
		return kindOf(false, int(slices.Max(x[:])))
	case []byte:
		return kindOf(x == nil, len(x))
	}
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return "null"
		}
		return s.field(path, v.Elem())
	case reflect.Slice:
		return s.slice(path, v)
	case reflect.Struct:
		s.add(path, v)
	case reflect.String:
		return kindOf(false, v.Len())
	case reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		if v.Int() < 0 {
			return "negative"
		}
		return "number"
	}
	return ""
}

func (s shape) slice(path string, v reflect.Value) string {
	if v.Type().Elem().Kind() == reflect.Struct {
		for i := range v.Len() {
			s.add(path, v.Index(i))
		}
	}
	return kindOf(v.IsNil(), v.Len())
}

func kindOf(null bool, size int) string {
	switch {
	case null:
		return "null"
	case size == 0:
		return "empty"
	}
	return "some"
}

// diff returns the differences between Kafka's shape s and ours, or "" if they match.
func (s shape) diff(ours shape) string {
	want, got := s.lines(), ours.lines()
	var diff strings.Builder
	for _, line := range want {
		if !slices.Contains(got, line) && !strings.Contains(line, ".Configs: ") { // Kafka has more configs than kaasd
			diff.WriteString("\n- " + line)
		}
	}
	for _, line := range got {
		if !slices.Contains(want, line) {
			diff.WriteString("\n+ " + line)
		}
	}
	return diff.String()
}

func (s shape) lines() []string {
	var lines []string
	for _, path := range slices.Sorted(maps.Keys(s)) {
		for _, kinds := range slices.Sorted(maps.Keys(s[path])) {
			lines = append(lines, fmt.Sprintf("%s: %s", path, kinds))
		}
	}
	return lines
}
