package broker

import (
	"fmt"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestLogSizeOfTopicNamedOther(t *testing.T) {
	sizes := map[string]int64{"_other": 70}
	for i := range 1002 {
		sizes[fmt.Sprint("t", i)] = 1
	}
	reg := prometheus.NewPedanticRegistry()
	reg.MustRegister(newLogSizes(func() map[string]int64 { return sizes }))
	families, err := reg.Gather()
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]float64{}
	for _, m := range families[0].Metric {
		got[m.Label[0].GetValue()] = m.Gauge.GetValue()
	}
	if topic, overflow := got[`\u005fother`], got["_other"]; topic != 70 || overflow != 3 {
		t.Errorf("the topic has %g bytes and the overflow %g, want 70 and 3", topic, overflow)
	}
}
