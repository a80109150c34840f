package registry

import (
	"context"
	"slices"
	"strings"

	"kaasd/internal/storage/kv"
)

const challengePrefix = statePrefix + "challenge/"

// Challenge asks one incarnation to show another that it still runs, by deleting the challenge.
type Challenge struct{ Suspect, Challenger string }

func (c Challenge) key() string { return challengePrefix + c.Suspect + "/" + c.Challenger }

// Write stores the challenge under the challenger's lease, and returns its revision. It returns
// ErrConflict unless both incarnations are registered.
func (c Challenge) Write(ctx context.Context, store kv.Store, lease kv.Lease) (kv.Revision, error) {
	r, err := store.Txn(ctx, kv.Txn{
		If:   []kv.Cond{Fence(c.Challenger), Fence(c.Suspect)},
		Then: []kv.Op{kv.PutLeased(c.key(), encode(struct{}{}), lease)},
	})
	if err == nil && !r.Succeeded {
		return 0, ErrConflict
	}
	return r.Revision, err
}

// Evict deletes a broker's registration, if the challenge of that revision is unanswered and both
// incarnations are still registered.
func Evict(ctx context.Context, store kv.Store, b *Broker, challenger string, written kv.Revision) (evicted bool, err error) {
	key := Challenge{Suspect: b.Incarnation, Challenger: challenger}.key()
	fence := Fence(b.Incarnation) // without it, b.key() could be that of a successor
	r, err := store.Txn(ctx, kv.Txn{
		If:   []kv.Cond{Fence(challenger), fence, kv.ModifiedAt(key, written)},
		Then: []kv.Op{kv.Delete(fence.Key), kv.Delete(b.key()), kv.Delete(key)},
	})
	return r.Succeeded, err
}

// DeleteChallenges answers or withdraws challenges. That needs no condition, because it can only
// prevent an eviction.
func DeleteChallenges(ctx context.Context, store kv.Store, challenges []Challenge) error {
	for chunk := range slices.Chunk(challenges, kv.MaxOps) {
		var t kv.Txn
		for _, c := range chunk {
			t.Then = append(t.Then, kv.Delete(c.key()))
		}
		if _, err := store.Txn(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func (s *State) applyChallenge(e kv.Event) {
	s.Challenges = slices.DeleteFunc(s.Challenges, func(c Challenge) bool { return c.key() == e.Key })
	suspect, challenger, valid := strings.Cut(strings.TrimPrefix(e.Key, challengePrefix), "/")
	if valid && !e.Deleted {
		s.Challenges = append(s.Challenges, Challenge{Suspect: suspect, Challenger: challenger})
	}
}
