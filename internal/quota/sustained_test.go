package quota

import (
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

func TestSustainedThrottlingIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := newEnforcer()
		core, logs := observer.New(zap.WarnLevel)
		e.log = zap.New(core)
		e.SetCredentials(map[string]model.Limits{"u": {kafka.ProducerByteRate: 1000}}, nil)
		go func() { _ = e.Run(t.Context()) }()
		client := e.Client("u", "")
		for i, step := range []struct{ seconds, wantLines int }{{50, 0}, {50, 0}, {65, 1}, {500, 1}, {150, 2}} {
			m := client.Mute(client.Charge(model.Produce, 11000, time.Now()))
			time.Sleep(time.Duration(step.seconds) * time.Second)
			m.Done()
			time.Sleep(5 * time.Second)
			if got := logs.FilterFieldKey("entity").Len(); got != step.wantLines {
				t.Fatalf("step %d: got %d warnings, want %d", i, got, step.wantLines)
			}
		}
	})
}
