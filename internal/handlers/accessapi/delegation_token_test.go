package handlers

import (
	"slices"
	"testing"

	"kaasd/internal/codec/message"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestMembersTokensEndWithItsLastCredential(t *testing.T) {
	r := withShopAndBank(t, func(s *setup) {
		s.credentials = `{"users":[{"username":"shop.file","authType":"tls","tlsCN":"x"}]}`
	})
	operator, admin := r.sessionOf("admin"), r.sessionOf("shop")
	all := []string{"bob", "shop.a", "shop.a", "shop.b", "shop.file"}
	for _, user := range all {
		alterScram(operator, scramOps(user+":1"))
		createToken(r.sessionOf(user), "shop.a")
	}
	owners := func() (names []string) {
		for _, token := range r.Metadata.Image().DelegationTokens() {
			names = append(names, string(token.Owner))
		}
		slices.Sort(names)
		return names
	}
	alterScram(operator, scramOps("-bob:1", "-shop.file:1"))
	alterScram(admin, scramOps("-shop.a:1", "shop.a:2"))
	alterScram(admin, scramOps("shop.a:1"))
	alterScram(admin, scramOps("-shop.a:2"))
	wantList(t, "while the members can log in", owners(), all...)
	alterScram(admin, scramOps("-shop.a:1"))
	wantList(t, "after the removal", owners(), "bob", "shop.b", "shop.file")
}

func TestTokenNeedsALoginThatIsValidAtItsCommit(t *testing.T) {
	const rejected = kafka.DelegationTokenRequestNotAllowed
	removal := func(user metadata.Name) metadata.Change {
		return metadata.ScramCredentialRemoved{User: user, Mechanism: kafka.ScramSHA256}
	}
	newPassword := kafka.SaltedScramCredential(kafka.ScramSHA256, []byte("new"), []byte("salt"), 4096)
	for _, c := range []struct {
		user   string
		change metadata.Change
		want   kafka.Code
	}{
		{"shop.a", removal("shop.a"), rejected},
		{"shop.a", metadata.NewScramCredentialSet("shop.a", newPassword), rejected},
		{"shop.a", metadata.TenantSet{Name: "shop"}, rejected},
		{"shop.a", metadata.TenantSet{Name: "bank"}, 0},
		{"bob", removal("bob"), rejected},
		{"bob", metadata.NewScramCredentialSet("bob", newPassword), 0},
	} {
		r := withShopAndBank(t)
		operator := r.sessionOf("admin")
		alterScram(operator, scramOps(c.user+":1"))
		// A token for another owner asks the authorizer, which gives the test its moment.
		createACLs(operator, rule("User:"+c.user, kafka.OpCreateTokens, kafka.ResourceUser, "User:job"))
		credential, _ := r.Metadata.Image().Scram(c.user, kafka.ScramSHA256)
		p := r.sessionOf(c.user, func(l *request.Login) { l.Scram = &credential })
		r.duringNextRequest(func() { r.commit(c.change) })
		req := &message.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: new("job")}
		got := p.send(kafka.KeyCreateDelegationToken, 3, req).message.(*message.CreateDelegationTokenResponse).ErrorCode
		if got != c.want {
			t.Errorf("%s after %T: got %s, want %s", c.user, c.change, got, c.want)
		}
	}
}
