package kube

import (
	"cmp"
	"crypto/sha256"
	"slices"

	"kaasd/internal/credstore"
)

// maxDerivations bounds the SCRAM derivations of one plan. Each takes milliseconds, and
// thousands are due after a start, when they must not delay other changes.
const maxDerivations = 48

// planner computes the desired state. It is not safe for concurrent use.
type planner struct {
	credentialsSecret string
	secretPrefix      string
	authorizer        bool // the brokers deny what no ACL allows
	maxSize           int
	keys              map[keyInput]*scramKeys // those that the last plan used
}

// plan is the desired state for one view of the cluster.
type plan struct {
	file       file
	outcomes   []outcome
	incomplete bool // maxDerivations was reached, so another plan must follow

	size        int // upper bound of the encoded file
	derivations int
	keys        map[keyInput]*scramKeys
}

// outcome is the result for one resource. Without an entry or a problem it is pending.
// With both, everything except its ACLs is applied.
type outcome struct {
	user     *kafkaUser
	entry    *entry
	problem  *problem
	warning  *problem // about its client files; does not affect Ready
	previous *entry   // stays active unless entry is set
	secret   string   // name of the Secret with the user's password
	generate bool     // that Secret has to be created
}

// plan starts from the previous entries of the users that still exist, and replaces them
// one by one. A new or growing entry therefore never displaces another.
func (p *planner) plan(users []*kafkaUser, secrets map[string]*secret, previous file) *plan {
	users = slices.DeleteFunc(slices.Clone(users), func(u *kafkaUser) bool { return u.DeletionTimestamp != nil })
	slices.SortFunc(users, comparePriority)
	next := &plan{file: file{}, size: len(fileHeader) + len(fileFooter), keys: map[keyInput]*scramKeys{}}
	for _, u := range users {
		if e := previous[u.Name]; e != nil {
			next.put(e)
		}
	}
	for _, u := range users {
		o := outcome{user: u, previous: previous[u.Name]}
		p.apply(next, &o, secrets)
		next.outcomes = append(next.outcomes, o)
	}
	p.keys = next.keys
	return next
}

// apply adds as much of a resource to next as is safe, and records the result in o.
func (p *planner) apply(next *plan, o *outcome, secrets map[string]*secret) {
	u := o.user
	if u.specErr != nil {
		o.problem = problemf(reasonInvalidSpec, "%v", u.specErr)
		return
	}
	e := &entry{Username: u.Name, AuthType: u.spec.authType, Quotas: u.spec.quotas, ACLs: u.spec.authorization.acls}
	aclProblem := p.authorizationProblem(u.spec.authorization)
	if aclProblem != nil && e.grantsLogin(o.previous) {
		o.problem = aclProblem // the user could do what its resource forbids
		return
	}
	e, o.problem = p.addCredentials(e, next, o, secrets)
	if e == nil {
		return
	}
	// Brokers without a named authorizer would reject the whole file for one ALLOW rule.
	if u.spec.authorization.err != nil || !p.authorizer && credstore.ACLsNeedAuthorizer(e.ACLs) {
		e = e.withACLsOf(o.previous)
	}
	o.problem = aclProblem
	fits := func() bool { return next.size+e.size()-o.previous.size() <= p.maxSize }
	if !fits() {
		o.problem = problemf(reasonSecretTooLarge, "Secret %q would exceed Kubernetes' limit of 1 MiB (delete unused KafkaUsers)", p.credentialsSecret)
		if e.grantsLogin(o.previous) {
			return
		}
		e = e.withACLsOf(o.previous) // a new password may still fit
	}
	if fits() {
		o.entry = e
		next.put(e)
	}
}

// comparePriority orders changed resources before unchanged ones, and then by age.
func comparePriority(a, b *kafkaUser) int {
	rank := func(u *kafkaUser) int {
		if u.status.ObservedGeneration != u.Generation {
			return 0
		}
		return 1
	}
	return cmp.Or(rank(a)-rank(b), a.CreationTimestamp.Compare(b.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
}

// addCredentials returns e with its credentials, a problem, or neither if the resource is
// pending.
func (p *planner) addCredentials(e *entry, next *plan, o *outcome, secrets map[string]*secret) (*entry, *problem) {
	u := o.user
	if e.AuthType == credstore.AuthTLS {
		e.TLSCN = u.Name
	}
	mechanism, isScram := scramMechanisms[e.AuthType]
	if !isScram {
		return e, nil
	}
	password, problem := p.password(o, secrets)
	if password == nil {
		return nil, problem
	}
	input := keyInput{u.Name, mechanism, sha256.Sum256(password)}
	if e.Scram = p.keys[input]; e.Scram == nil {
		if next.derivations++; next.derivations > maxDerivations {
			next.incomplete = true
			return nil, nil
		}
		var err error
		if e.Scram, err = deriveKeys(mechanism, string(password), o.previous); err != nil {
			return nil, problemf(reasonPasswordUnavailable, "%v", err)
		}
	}
	next.keys[input] = e.Scram
	return e, nil
}

// password looks up a user's password and records its Secret in o. It returns neither a
// password nor a problem if the Secret has yet to be generated.
func (p *planner) password(o *outcome, secrets map[string]*secret) ([]byte, *problem) {
	ref := o.user.spec.password
	generated := ref == secretKey{}
	if generated {
		ref = secretKey{p.secretPrefix + o.user.Name, passwordKey}
	}
	s := secrets[ref.name]
	if ref.name == p.credentialsSecret || generated && s != nil && !s.generatedFor(o.user) {
		return nil, problemf(reasonSecretConflict, "Secret %q does not belong to this resource (name a Secret in spec.authentication.password)", ref.name)
	}
	o.secret = ref.name
	switch {
	case s == nil && generated:
		o.generate = true
		return nil, nil
	case s == nil:
		return nil, problemf(reasonPasswordUnavailable, "Secret %.253q does not exist", ref.name)
	case len(s.Data[ref.key]) == 0 || len(s.Data[ref.key]) > maxPasswordSize:
		return nil, problemf(reasonPasswordUnavailable, "key %.253q of Secret %q is missing, empty or longer than %d bytes", ref.key, ref.name, maxPasswordSize)
	}
	return s.Data[ref.key], nil
}

func (p *plan) put(e *entry) {
	p.size += e.size() - p.file[e.Username].size()
	p.file[e.Username] = e
}
