package quota

import (
	"strings"
	"testing"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/bucket"
	"kaasd/internal/quota/model"
)

// Under a default quota only the first 256 bytes of a client ID select the bucket. A
// quota on a full ID applies to that ID alone.
func TestOwnersOfLongClientIDs(t *testing.T) {
	e := newKafka()
	long := strings.Repeat("x", 4000)
	setQuota(t, e, "client-id", kafka.ProducerByteRate, 1000)
	setQuota(t, e, "client-id="+long+"named", kafka.ProducerByteRate, 7000)
	bucket := func(clientID string, want float64) *bucket.Bucket {
		t.Helper()
		c := e.Client("u", clientID)
		if got := limitOf(c, model.Produce); got != want {
			t.Errorf("an id of %d bytes has %g, want %g", len(clientID), got, want)
		}
		return c.bucket(model.Produce)
	}
	one, other, named := bucket(long+"1", 1000), bucket(long+"2", 1000), bucket(long+"named", 7000)
	if one != other || one == named || one == bucket("y"+long, 1000) || bucket(long[:256], 1000) == one {
		t.Error("buckets are not shared by 256-byte prefix")
	}
	for _, a := range e.accounts.all {
		if len(a.owner.ClientID.Name) > 257 && !a.configured {
			t.Errorf("an account keeps an id of %d bytes", len(a.owner.ClientID.Name))
		}
	}
	setQuota(t, e, "client-id="+long+"named", kafka.ProducerByteRate, 0)
	if bucket(long+"named", 1000) != one {
		t.Error("the client keeps its own bucket after its quota was removed")
	}
}
