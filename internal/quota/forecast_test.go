package quota

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
	"kaasd/internal/quota/peaks"
	"kaasd/internal/quota/report"
)

// sendFor has a client send at a rate for ten minutes.
func sendFor(e *Enforcer, user, clientID string, rate int) {
	c := e.Client(user, clientID)
	defer c.Close()
	for range 600 {
		c.Charge(model.Produce, rate, time.Now())
		time.Sleep(time.Second)
	}
}

// running returns an Enforcer of the kafka model that samples between the requests of sendFor.
func running(t *testing.T, o Options) *Enforcer {
	e := New(model.Kafka(model.DefaultWindows()), o, zap.NewNop(), nil)
	go e.Run(t.Context())
	time.Sleep(time.Second / 2)
	return e
}

// forecastOf returns what quota set --dry-run would print.
func forecastOf(t *testing.T, e *Enforcer, m *peaks.Month, entity string, rate float64) string {
	t.Helper()
	parsed, _ := e.model.ParseEntity(parts(entity))
	o := report.DraftOverride{Entity: report.NameOf(parsed), Set: map[string]float64{kafka.ProducerByteRate: rate}}
	effects, err := e.Effects(m, report.Draft{Overrides: []report.DraftOverride{o}})
	if err != nil {
		t.Fatal(err)
	}
	return effects[0].Quotas[0].Forecast.String()
}

func wantPrefix(t *testing.T, what, got, want string) {
	t.Helper()
	if !regexp.MustCompile("^" + want).MatchString(got) {
		t.Errorf("%s: got %q, want %s", what, got, want)
	}
}

func TestForecastCoversTheNamesThatAQuotaBinds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := running(t, DefaultOptions())
		sendFor(e, "a", "etl-1", 10<<10)
		sendFor(e, "a", "etl-2", 10<<10)
		sendFor(e, "b", "common", 40<<10)
		sendFor(e, "c", "common", 1<<10)
		sendFor(e, "own", "own", 900<<10)
		sendFor(e, "split", "heavy", 900<<10)
		setQuota(t, e, "user=own", kafka.ProducerByteRate, 1<<20)
		setQuota(t, e, "user=split, client-id=heavy", kafka.ProducerByteRate, 1<<20)
		for _, tt := range []struct {
			entity string
			kib    float64
			want   string
		}{
			{"user=a", 11, `would have fitted, measured for 59m59s$`},
			{"user=a", 5, `would have throttled on 1 of 1 day, for 7m\d+s or more; 11 KiB/s would have fitted$`},
			{"user=a", 9.95, `close: it may have throttled; 11 KiB/s`},
			{"user=idle", 1, `unknown: no traffic in 31 days$`},
			{"user=split", 100, `close: the peaks include clients that another quota limits`},
			{"user", 20, `would have throttled .*\(throttles: "b"; close: "split"; fits: 2\)$`},
			{"user=a, client-id=etl-1", 11, `would have fitted`},
			{"user=b, client-id=etl-1", 1, `unknown: no traffic`},
			{"user=b, client-id=common", 100, `unknown: several users have this client ID`},
			{"user=a, client-id-prefix=etl-", 21, `would have fitted`},
			{"user=a, client-id-prefix=etl-", 15, `close`},
			{"user=a, client-id-prefix=etl-", 5, `would have throttled`},
			{"client-id=common", 41, `would have fitted`},
			{"client-id=own", 1, `unknown: no traffic`}, // its user's quota comes first
		} {
			wantPrefix(t, tt.entity, forecastOf(t, e, monthOf(e), tt.entity, math.Round(tt.kib*1024)), tt.want)
		}
	})
}

func TestThrottledDayShowsNeitherVerdict(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := running(t, DefaultOptions())
		setQuota(t, e, "user=a", kafka.ProducerByteRate, 1000)
		c := e.Client("a", "app")
		c.Mute(c.Charge(model.Produce, 1<<20, time.Now())).Done()
		c.Charge(model.Fetch, 1000, time.Now())
		wantPrefix(t, "too low", forecastOf(t, e, monthOf(e), "user=a", 1), `close: it was throttled on 1 day, which hid its demand; a day without a throttle will show it$`)
		if f := monthOf(e).Of(peaks.Users, "a").Forecast(model.Fetch, 2000, time.Second); f.Verdict != peaks.Fits {
			t.Errorf("the other direction: got %q", f)
		}

		setQuota(t, e, "user=a", kafka.ProducerByteRate, 0)
		time.Sleep(24 * time.Hour)
		sendFor(e, "a", "app", 2048)
		wantPrefix(t, "high enough", forecastOf(t, e, monthOf(e), "user=a", 1<<30), `close: .*; the other days fit$`)
		wantPrefix(t, "too low on another day", forecastOf(t, e, monthOf(e), "user=a", 1000), `would have throttled on 1 of 2 days, for \S+ or more$`)
		demand := summaryOf(e).Users[0].ProduceDemand
		if math.Abs(demand.Rate-2048) > 3 || !slices.Equal(demand.SkippedDays, []string{"2000-01-01"}) {
			t.Errorf("got the demand %+v, want 2048 without the first day", demand)
		}
	})
}

func TestForecastOfACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		brokers := []*Enforcer{running(t, DefaultOptions()), running(t, DefaultOptions())}
		time.Sleep(time.Second / 4)
		go sendFor(brokers[0], "a", "app", 10<<10)
		sendFor(brokers[1], "a", "app", 30<<10)
		m := monthOf(brokers...)
		m.Brokers = 2
		check := func(kib float64, want string) {
			t.Helper()
			wantPrefix(t, fmt.Sprint(kib, " KiB/s"), forecastOf(t, brokers[0], m, "user=a", kib*1024), want)
		}
		check(31, "would have fitted")
		check(20, "would have throttled")
		if got := m.Summary().Users[0].ProduceDemand.Rate; math.Abs(got/(40<<10)-1) > 0.01 {
			t.Errorf("got a demand of %g, want the sum of the brokers", got)
		}
		m.IsShared = true
		check(41, "would have fitted")
		check(31, "close")
		check(20, "would have throttled")
		m.Brokers = 11 // each has less than a second of the burst
		check(1000, "close: the peaks cannot show that a burst under a second fits")
		m.Brokers, m.Missing = 2, true
		check(1000, "unknown: the peaks of a broker are missing$")
		check(20, `would have throttled .* or more$`)
	})
}

func TestChurnEvictsNoNameWithAQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := DefaultOptions()
		o.PeakMemory = 200 << 10
		e := running(t, o)
		setPolicy(t, e, "quotas: [{client_id: tried, produce: 10, mode: observe}]")
		produceOnce(e, "a", "tried", 500)
		produceOnce(e, "a", "plain", 500)
		for i := range 3000 {
			produceOnce(e, "a", fmt.Sprint("job-", i), 1<<20)
			time.Sleep(10 * time.Millisecond)
		}
		r := reviewOf(t, e)
		row := r.Entities[len(r.Entities)-1].Produce
		if row.Peak == 0 || row.ExcessBytes != 400 || !slices.Equal(r.IncompleteTables, []string{"client_ids"}) {
			t.Errorf("got %+v, and the incomplete tables %q", row, r.IncompleteTables)
		}
		produceOnce(e, "a", "plain", 500)
		wantPrefix(t, "seen again", forecastOf(t, e, monthOf(e), "client-id=plain", 1<<30), "unknown: the broker has dropped peaks")
	})
}

func TestAuditLineHasTheVerdict(t *testing.T) {
	for _, clustered := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			o := DefaultOptions()
			o.Clustered = clustered
			e := running(t, o)
			sendFor(e, "a", "app", 10_000)
			setPolicy(t, e, "quotas: [{user: a, produce: 20kB}, {user: a, produce: 1kB, mode: observe}]")
			fields := zapcore.NewMapObjectEncoder()
			e.AuditForecast(kafka.UserEntity("a")).AddTo(fields)
			want := map[string]any{"forecast_produce": "fits", "forecast_observed_produce": "throttles"}
			if clustered {
				delete(want, "forecast_produce")
			}
			if !maps.Equal(fields.Fields, want) {
				t.Errorf("clustered=%t: got %v, want %v", clustered, fields.Fields, want)
			}
		})
	}
}

func reviewOf(t *testing.T, e *Enforcer) report.Review {
	t.Helper()
	r, err := e.Review(monthOf(e), report.ReviewQuery{IsDeleted: func(string) bool { return false }})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// With 26,000 client IDs, a copy of the peaks for each of 100 entries delayed a request by over 5 s.
func TestAuditLinesOfOneRequestShareThePeaks(t *testing.T) {
	e := New(model.Kafka(model.DefaultWindows()), DefaultOptions(), zap.NewNop(), nil)
	const clientIDs = 1000
	for i := range clientIDs {
		e.shared.clients.Peaks.Add(peaks.Client{User: "other", ClientID: fmt.Sprint(i)}, model.Produce, peaks.Sample{Bytes: 1000})
	}
	var results []Result
	for i := range 20 {
		entity := fmt.Sprint("user=a, client-id-prefix=app-", i)
		setQuota(t, e, entity, kafka.ProducerByteRate, 1<<20)
		results = append(results, Result{Components: parts(entity)})
	}
	allocated := func(results []Result) uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for _, field := range e.AuditResults(results) {
			line := zapcore.NewMapObjectEncoder()
			field.AddTo(line)
			if got := line.Fields["forecast_produce"]; got != peaks.Unknown {
				t.Errorf("got the verdict %v, want unknown", got)
			}
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	if one, all := allocated(results[:1]), allocated(results); all > 5*one {
		t.Errorf("got %d bytes for %d lines, want less than five times the %d of one", all, len(results), one)
	}
}
