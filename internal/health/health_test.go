package health

import "testing"

func TestCombine(t *testing.T) {
	on := func(kind Kind, cause Cause, broker int32, seconds int64) Fault {
		return Fault{Kind: kind, Cause: cause, Brokers: []int32{broker}, Seconds: seconds}
	}
	for _, tt := range []struct {
		want   string
		faults []Fault
	}{
		{"healthy", nil},
		{"writes have stalled for 35s on brokers 1 to 3: cannot reach the bucket",
			[]Fault{on(Stalled, Bucket, 2, 35), on(Stalled, Bucket, 3, 33), on(Stalled, Bucket, 1, 34)}},
		{"writes have stalled for 9s on broker 2: cannot write to etcd; the lease has been lost for 3s on brokers 1, 3, 4: cannot write to etcd",
			[]Fault{on(NoLease, Etcd, 1, 3), on(NoLease, Etcd, 4, 3), on(NoLease, Etcd, 3, 2), on(Stalled, Etcd, 2, 9)}},
		{"writes have stalled for 6s on broker 2: cannot reach the bucket; writes have stalled for 9s on broker 1: the bucket does not complete uploads",
			[]Fault{on(Stalled, Uploads, 1, 9), on(Stalled, Bucket, 2, 6)}},
		{"broker 2 has been down for 1h1m: it has crashed, hangs or is cut off; broker 3 has been down for 5s: it has crashed, hangs or is cut off",
			[]Fault{on(Down, "", 3, 5), on(Down, "", 2, 3700), on(Down, "", 3, 4)}},
		{"4 partitions have had no leader for 12s",
			[]Fault{{Kind: Leaderless, Partitions: 4, Seconds: 11}, {Kind: Leaderless, Partitions: 3, Seconds: 12}}},
		{"partitions have had no leader for 12s", []Fault{{Kind: Leaderless, Seconds: 12}}},
		{"writes have been rejected for 2s: the disk is full; 1 partition has been offline for 1m: the broker's log has the cause",
			[]Fault{{Kind: Offline, Partitions: 1, Seconds: 60}, {Kind: DiskFull, Seconds: 2}}},
		{`"new" for 1s`, []Fault{{Kind: "new", Seconds: 1}}},
	} {
		got := Combine(tt.faults)
		if got.Text != tt.want || got.IsBad() != (tt.faults != nil) {
			t.Errorf("got %+v, want %q", got, tt.want)
		}
		if again := Combine(got.Faults); again.Text != tt.want {
			t.Errorf("combined again: got %q, want %q", again.Text, tt.want)
		}
	}
}
