//go:build e2e

package differential

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// fields is a normalized response. A field that occurs in a list has its values joined by
// commas.
type fields map[string]string

func (f fields) add(name, value string) {
	if earlier, ok := f[name]; ok {
		value = earlier + "," + value
	}
	f[name] = value
}

func (f fields) String() string {
	var parts []string
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if f[name] != "" {
			parts = append(parts, name+"="+f[name])
		}
	}
	return strings.Join(parts, " ")
}

// incidentalFields depend on wording, timing or the placement of partitions.
var incidentalFields = strings.Fields(`
	Version UnknownTags ThrottleMillis ErrorMessage ErrorRecords StatusDetail Documentation
	Brokers NodeEndpoints ClusterID ControllerID CurrentLeader Leader Replicas ISR OfflineReplicas
	LeaderEpoch CoordinatorEpoch`)

// recordEra is the earliest timestamp of generated records. They all lie within a day of it.
var recordEra = time.Now().Add(-48 * time.Hour).UnixMilli()

// timestampName returns a generated timestamp relative to recordEra, and "now" for one
// that was read from a clock.
func timestampName(ms int64) string {
	switch {
	case ms < recordEra:
		return fmt.Sprint(ms)
	case ms > recordEra+24*time.Hour.Milliseconds():
		return "now"
	}
	return fmt.Sprint("t", ms-recordEra)
}

func errorName(code int16) string {
	if code == 0 {
		return "NONE"
	}
	if e := kerr.TypedErrorForCode(code); e.Code == code {
		return e.Message
	}
	return fmt.Sprint("error ", code)
}

// errorCode returns the first error code at any depth of a response.
func errorCode(resp any) int16 { return firstErrorCode(reflect.ValueOf(resp)) }

func ownErrorCode(v reflect.Value) int16 {
	if code := v.FieldByName("ErrorCode"); code.IsValid() {
		return int16(code.Int())
	}
	return 0
}

func firstErrorCode(v reflect.Value) (code int16) {
	switch v = reflect.Indirect(v); v.Kind() {
	case reflect.Struct:
		code = ownErrorCode(v)
		for i := 0; i < v.NumField() && code == 0; i++ {
			code = firstErrorCode(v.Field(i))
		}
	case reflect.Slice:
		for i := 0; i < v.Len() && code == 0 && v.Index(i).Kind() == reflect.Struct; i++ {
			code = firstErrorCode(v.Index(i))
		}
	}
	return code
}

// normalize flattens a response, without incidentalFields and the omitted ones. Of a
// struct with an error it keeps only the code, as clients do.
func (s *session) normalize(resp any, omit ...string) fields {
	f := fields{}
	s.flatten(f, "", reflect.ValueOf(resp), omit)
	if errorCode(resp) == 0 {
		delete(f, "ErrorCode")
	}
	return f
}

func (s *session) flatten(f fields, name string, v reflect.Value, omit []string) {
	v = reflect.Indirect(v)
	switch {
	case slices.Contains(incidentalFields, name) || slices.Contains(omit, name):
	case !v.IsValid():
		f.add(name, "null")
	case v.Kind() == reflect.Struct:
		if code := ownErrorCode(v); code != 0 {
			f["ErrorCode"] = strings.TrimPrefix(f["ErrorCode"]+","+errorName(code), ",")
			return
		}
		for field, value := range v.Fields() {
			switch field.Name {
			case "ErrorCode":
			case "ProducerEpoch":
				f.add(field.Name, s.epochName(identity{v.FieldByName("ProducerID").Int(), int16(value.Int())}))
			default:
				s.flatten(f, field.Name, value, omit)
			}
		}
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8:
		elements := make([]fields, v.Len())
		for i := range elements {
			elements[i] = fields{}
			s.flatten(elements[i], name, v.Index(i), omit)
		}
		slices.SortFunc(elements, func(a, b fields) int { return strings.Compare(a.String(), b.String()) })
		for _, element := range elements {
			for name, value := range element {
				f.add(name, value)
			}
		}
	default:
		f.add(name, s.valueName(name, v.Interface()))
	}
}

// epochName numbers the epochs that a producer was given. One that it never had, such as
// that of a marker that fenced it, counts as the next.
func (s *session) epochName(of identity) string {
	n, _ := slices.BinarySearch(s.epochs[of.id], of.epoch)
	return fmt.Sprint("e", n)
}

func (s *session) valueName(field string, value any) string {
	switch v := value.(type) {
	case [16]byte:
		if v == [16]byte{} {
			return ""
		}
	case []byte:
		return fmt.Sprintf("%q", strings.ReplaceAll(string(v), s.prefix, ""))
	case int64:
		if strings.HasSuffix(field, "Timestamp") || field == "LogAppendTime" {
			return timestampName(v)
		}
		if field != "ProducerID" {
			return fmt.Sprint(v)
		}
	}
	if name, ok := s.names[value]; ok {
		return name
	}
	return strings.ReplaceAll(fmt.Sprint(value), s.prefix, "")
}
