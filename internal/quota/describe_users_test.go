package quota

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"kaasd/internal/kafka"
	"kaasd/internal/quota/model"
)

func TestDescribeUsersFollowsOverridesAndBaseQuotas(t *testing.T) {
	e, rng := newKafka(), rand.New(rand.NewPCG(1, 0))
	def := kafka.EntityName{Present: true, Default: true}
	users := []kafka.EntityName{kafka.Named("a"), kafka.Named("a.x"), kafka.Named("ab"), def, {}}
	clients := []kafka.EntityName{kafka.Named("c"), kafka.Prefixed("c"), def, {}}
	limits := []model.Limits{{kafka.ProducerByteRate: 1}, nil}
	for step := range 500 {
		if rng.IntN(10) == 0 {
			e.SetCredentials(map[string]model.Limits{users[rng.IntN(3)].Name: limits[0]}, nil)
		}
		entity := kafka.Entity{User: users[rng.IntN(len(users))], ClientID: clients[rng.IntN(len(clients))]}
		e.Apply(time.Now(), []Setting{{Entity: entity, Limits: limits[rng.IntN(2)]}})

		all, _ := e.Describe(model.Filter{})
		want := slices.DeleteFunc(all, func(entry Entry) bool {
			of := model.EntityOf(entry.Components)
			if model.IsNamed(of.User) {
				return of.User.Name == "ab"
			}
			return model.IsNamed(of.ClientID)
		})
		got, err := e.DescribeUsers(model.Filter{}, []string{"a", "a.*"})
		if diff := cmp.Diff(got, want, cmpopts.EquateEmpty()); diff != "" || err != nil {
			t.Fatalf("step %d: error %v (-got +want):\n%s", step, err, diff)
		}
	}
}
