package accessapi_test

import (
	"slices"
	"testing"

	"kaasd/internal/codec/message"
	. "kaasd/internal/handlers/handlerstest"
	"kaasd/internal/handlers/request"
	"kaasd/internal/kafka"
	"kaasd/internal/metadata"
)

func TestTokensEndWithTheirOwnersLastCredential(t *testing.T) {
	r := WithShopAndBank(t, func(s *Setup) {
		s.Credentials = `{"users":[{"username":"shop.file","authType":"tls","tlsCN":"x"}]}`
	})
	operator, admin := r.SessionOf("admin"), r.SessionOf("shop")
	all := []string{"bob", "shop.a", "shop.a", "shop.b", "shop.file"}
	for _, user := range all {
		AlterScram(operator, ScramOps(user+":1"))
		CreateToken(r.SessionOf(user), "shop.a")
	}
	owners := func() (names []string) {
		for _, token := range r.Metadata.Image().DelegationTokens() {
			names = append(names, string(token.Owner))
		}
		slices.Sort(names)
		return names
	}
	AlterScram(operator, ScramOps("-shop.file:1"))
	AlterScram(admin, ScramOps("-shop.a:1", "shop.a:2"))
	AlterScram(admin, ScramOps("shop.a:1"))
	AlterScram(admin, ScramOps("-shop.a:2"))
	WantList(t, "while the members can log in", owners(), all...)
	AlterScram(admin, ScramOps("-shop.a:1"))
	WantList(t, "after a member's removal", owners(), "bob", "shop.b", "shop.file")
	AlterScram(operator, ScramOps("-bob:1"))
	WantList(t, "after another user's removal", owners(), "shop.b", "shop.file")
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
		r := WithShopAndBank(t)
		operator := r.SessionOf("admin")
		AlterScram(operator, ScramOps(c.user+":1"))
		// A token for another owner asks the authorizer, which gives the test its moment.
		CreateACLs(operator, Rule("User:"+c.user, kafka.OpCreateTokens, kafka.ResourceUser, "User:job"))
		credential, _ := r.Metadata.Image().Scram(c.user, kafka.ScramSHA256)
		p := r.SessionOf(c.user, func(l *request.Login) { l.Scram = &credential })
		r.DuringNextRequest(func() { r.Commit(c.change) })
		req := &message.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: new("job")}
		got := p.Send(kafka.KeyCreateDelegationToken, 3, req).Message.(*message.CreateDelegationTokenResponse).ErrorCode
		if got != c.want {
			t.Errorf("%s after %T: got %s, want %s", c.user, c.change, got, c.want)
		}
	}
}

func TestMemberSeesNoTokenOfAnOutsider(t *testing.T) {
	r := WithShopAndBank(t)
	for _, owner := range []string{"admin", "bank.app", "shop"} {
		WantList(t, "create", []kafka.Code{CreateToken(r.SessionOf(owner), "shop.app")}, 0)
	}
	var resp message.DescribeDelegationTokenResponse
	r.SessionOf("shop.app").Get(kafka.KeyDescribeDelegationToken, 3, &message.DescribeDelegationTokenRequest{}, &resp)
	if len(resp.Tokens) != 1 || resp.Tokens[0].PrincipalName != "shop" {
		t.Errorf("got %+v, want only the token of shop", resp.Tokens)
	}
}
