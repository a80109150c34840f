package deadletter_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"kaasd/internal/codec/record"
	"kaasd/internal/group/share"
	"kaasd/internal/storage/vfs"
)

func TestCopyKeepsItsOwnHeaders(t *testing.T) {
	run(t, func(n *node) {
		header := func(key, value string) record.Header { return record.Header{Key: key, Value: []byte(value)} }
		own := []record.Header{header("trace", "1"), header("__dlq.errors.offset", "77"), {Key: "null"}}
		n.append("shop.jobs", record.NewBuilder(record.Gzip).Add(time.Now().UnixMilli()-5, []byte{}, nil, own...))
		want := []record.Record{{Timestamp: time.Now().UnixMilli(), Key: []byte{}, Headers: []record.Header{
			header("__dlq.errors.topic", "shop.jobs"), header("__dlq.errors.partition", "0"), header("__dlq.errors.offset", "0"),
			header("__dlq.errors.group", "shop.g"), header("__dlq.errors.delivery.count", "1"),
			header("__dlq.errors.message", "Offset rejected by client."), own[0], own[2],
		}}}
		n.reject()
		if diff := cmp.Diff(want, n.records("shop.dlq")); diff != "" {
			n.t.Errorf("letters (-want +got):\n%s", diff)
		}
	})
}

func TestEachLetterHasItsOwnRecordOnce(t *testing.T) {
	run(t, func(n *node) {
		n.setTopic("shop.dlq", enabled, "max.message.bytes=2000")
		var values, want []string
		for i := range 3000 {
			value := fmt.Sprintf("%010d", i)
			switch i % 100 {
			case 7: // fits only without the six headers
				values = append(values, noise(i, 1950))
				value = "null"
			case 99:
				values = append(values, strings.Repeat("x", 3000))
				value = "null"
				n.produce("shop.jobs", values...)
				values = nil
			default:
				values = append(values, value+noise(i, i%1000))
			}
			want = append(want, fmt.Sprint("shop.g shop.jobs ", i, " ", value))
		}
		n.reject()
		n.wantLetters(want...)
		n.want(state{written: 3000})
		n.wantLogs("max.message.bytes)map[group:shop.g offset:7 ")
	})
}

func TestRecordThatIsGoneOrHugeIsNotCopied(t *testing.T) {
	run(t, func(n *node) {
		n.setTopic("shop.dlq", enabled, "max.message.bytes=100000000")
		release := n.holdLetters()
		n.produce("shop.jobs", "deleted", strings.Repeat("x", 3<<20))
		n.append("shop.jobs", record.NewBuilder(record.None).Skip(1).Add(time.Now().UnixMilli(), nil, []byte("kept")))
		n.reject()
		must(n.log("shop.jobs").DeleteRecords(n.t.Context(), 1))
		release()
		sleep(time.Second)
		n.wantLetters("shop.g shop.jobs 0 null", "shop.g shop.jobs 1 null", "shop.g shop.jobs 2 null", "shop.g shop.jobs 3 kept")
	})
}

func TestCompactedTargetDropsOnlyLettersWithoutAKey(t *testing.T) {
	run(t, func(n *node) {
		n.setTopic("shop.dlq", enabled, "cleanup.policy=compact")
		n.produce("shop.jobs", "a")
		n.append("shop.jobs", record.NewBuilder(record.None).Add(time.Now().UnixMilli(), nil, []byte("b")))
		n.reject("c")
		n.wantLetters("shop.g shop.jobs 0 a", "shop.g shop.jobs 2 c")
		n.want(state{written: 2, dropped: 1})
		n.wantLogs("group:shop.g offset:1 partition:0 topic:shop.jobs")
	})
}

func TestUnusableTargetDoesNotStopTheQueue(t *testing.T) {
	for cause, prepare := range map[string]func(*node){
		"does not exist":    func(n *node) { n.setGroup("shop.g", targetIs+"missing") },
		"does not have":     func(n *node) { n.setTopic("shop.dlq") },
		"max.message.bytes": func(n *node) { n.setTopic("shop.dlq", enabled, "max.message.bytes=100") },
		"itself": func(n *node) {
			n.setTopic("shop.jobs", enabled)
			n.setGroup("shop.g", targetIs+"shop.jobs")
		},
	} {
		run(t, func(n *node) {
			prepare(n)
			for range 3 {
				n.reject("a", "b")
				sleep(40 * time.Second)
			}
			n.want(state{dropped: 6})
			n.wantLogs(cause, cause)
		})
	}
}

func TestWithoutATargetOnlyTheDeliveryLimitIsLogged(t *testing.T) {
	run(t, func(n *node) {
		n.setGroup("shop.g")
		n.reject("a")
		n.wantLogs()
		n.produce("shop.jobs", "b")
		for range 5 {
			n.acknowledge("shop.g", "shop.jobs", share.Release)
		}
		n.want(state{noTarget: 2})
		n.wantLogs("delivery limit")
	})
}

func TestLettersOutlastAnOutage(t *testing.T) {
	for _, topic := range []string{"shop.jobs", "shop.dlq"} {
		run(t, func(n *node) {
			n.setLeaderless(topic, true)
			n.reject("a")
			sleep(59 * time.Second)
			n.wantLogs()
			sleep(90 * time.Second)
			n.wantLogs("no leader", "no leader")
			n.want(state{lag: 1})
			n.setLeaderless(topic, false)
			sleep(time.Second)
			n.wantLetters("shop.g shop.jobs 0 a")
			n.want(state{written: 1})
		})
	}
}

func TestWhatDropsWaitingLetters(t *testing.T) {
	for cause, tc := range map[string]struct {
		change func(*node)
		want   state
	}{
		"no longer has":  {func(n *node) { n.setGroup("shop.g") }, state{noTarget: 2}},
		"the group, its": {func(n *node) { check(n.groups.Delete(n.t.Context(), time.Now(), "shop.g")) }, state{}},
		"were reset": {func(n *node) {
			starts := map[share.Key]int64{{Topic: n.topic("shop.jobs").ID}: 0}
			check(n.groups.AlterShareOffsets(n.t.Context(), time.Now(), "shop.g", starts, alice))
		}, state{dropped: 2, lag: 2}},
		"record was deleted": {func(n *node) {
			must(n.log("shop.jobs").DeleteRecords(n.t.Context(), 2))
			n.reject()
		}, state{dropped: 2}},
	} {
		run(t, func(n *node) {
			n.setLeaderless("shop.dlq", true)
			n.reject("a", "b")
			tc.change(n)
			n.setLeaderless("shop.dlq", false)
			sleep(time.Second)
			n.wantLetters()
			n.want(tc.want)
			n.wantLogs(cause)
		})
	}
}

func TestStopGivesLettersASecond(t *testing.T) {
	for delay, want := range map[time.Duration]state{900 * time.Millisecond: {}, 5 * time.Second: {lag: 1}} {
		run(t, func(n *node) {
			release := n.holdLetters()
			n.reject("a")
			time.AfterFunc(delay, release)
			start := time.Now()
			n.stopGroups()
			if took := time.Since(start); took > time.Second {
				n.t.Errorf("the stop took %v", took)
			}
			startNode(n.t, n.fs.AfterKill()).want(want)
		})
	}
}

// The group log reaches the disk at once, and the target only if it is synced.
func TestPowerCutLosesNoLetter(t *testing.T) {
	run(t, func(n *node) {
		n.produce("shop.jobs", "a", "b")
		check(n.log("shop.jobs").Sync(n.t.Context()))
		var cuts []*vfs.Crash
		cutNow := func() {
			check(n.groups.SyncLog(n.t.Context()))
			for seed := range uint64(4) {
				cuts = append(cuts, n.fs.AfterPowerCut(seed))
			}
		}
		release := n.holdLetters()
		n.reject()
		cutNow()
		release()
		sleep(100 * time.Millisecond)
		n.want(state{written: 2})
		cutNow()
		for _, fs := range cuts {
			after := startNode(n.t, fs)
			after.reject()
			after.wantLetters("shop.g shop.jobs 0 a", "shop.g shop.jobs 1 b")
		}
	})
}

func TestFailedSyncFinishesNothing(t *testing.T) {
	run(t, func(n *node) {
		n.reject("a")
		n.fs.Fail(func(call string) error {
			if strings.HasPrefix(call, "sync shop.dlq") {
				return vfs.ErrCut
			}
			return nil
		})
		n.reject("b")
		sleep(5 * time.Minute)
		n.want(state{written: 1, lag: 1})
	})
}
