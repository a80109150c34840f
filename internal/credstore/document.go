package credstore

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"kaasd/internal/input/textfile"
	"kaasd/internal/kafka"
	"kaasd/internal/tenant"
)

// Document is a credentials file being edited. Edits preserve unknown fields, field
// order and number notation.
type Document struct {
	top   object
	users []json.RawMessage // parsed one at a time, because there may be 100,000

	changed   bool
	hasQuotas map[string]bool // by user, before the change
	index     map[string]int  // see find; nil until that needs it
}

// Change describes an update to a user. At most one of Scram, TLSCN and ServiceAccount
// may be set. It determines the authType and replaces all other credentials, including
// plainPassword.
type Change struct {
	Scram          *kafka.ScramCredential
	TLSCN          string
	ServiceAccount *ServiceAccount
	Quotas         map[string]float64 // by Kafka's key; 0 removes the quota
	Observe        *bool              // the mode of the byte rates; nil keeps it
	Burst          *time.Duration     // of the byte rates; nil keeps it, and 0 removes it
}

// parseDocument parses a valid file. An empty file has no users.
func parseDocument(data []byte) (*Document, error) {
	if isEmpty(data) {
		return &Document{top: object{{"version", json.RawMessage("1")}}}, nil
	}
	file, _, err := Parse(data)
	if err != nil {
		return nil, err
	}
	hasQuotas := make(map[string]bool, len(file.Users))
	for name, u := range file.Users {
		hasQuotas[name] = u.HasQuotas()
	}
	text, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}
	top, err := parseObject(text)
	if err != nil {
		return nil, err
	}
	d := &Document{top: top, hasQuotas: hasQuotas}
	return d, eachValue(top.get("users"), func(entry json.RawMessage) { d.users = append(d.users, entry) })
}

// entry parses an element of users, which is a valid object.
func (d *Document) entry(i int) object {
	user, _ := parseObject(d.users[i])
	return user
}

// Changed reports whether an edit has made the document differ from the file that Edit has read.
func (d *Document) Changed() bool { return d.changed }

// UsersWithQuotas returns the users of the file that Edit has read, and for each whether it has a quota of any kind.
func (d *Document) UsersWithQuotas() map[string]bool { return maps.Clone(d.hasQuotas) }

// text returns the file as UTF-8, indented by two spaces. It indents each entry into place, so that it needs no
// further copy of a large file.
func (d *Document) text() ([]byte, error) {
	var b, entry bytes.Buffer
	size := 0
	for _, user := range d.users {
		entry.Reset()
		_ = json.Indent(&entry, user, "    ", "  ") // every value is valid JSON
		size += len(",\n    ") + entry.Len()
	}
	b.Grow(size + 1<<10)

	if !d.top.has("users") {
		d.top.set("users", json.RawMessage("[]"))
	}
	separator := "{"
	for _, m := range d.top {
		fmt.Fprintf(&b, "%s\n  %s: ", separator, quoted(m.key))
		separator = ","
		if m.key == "users" {
			d.writeUsers(&b)
		} else {
			_ = json.Indent(&b, m.value, "  ", "  ")
		}
	}
	b.WriteString("\n}\n")
	if _, _, err := Parse(b.Bytes()); err != nil {
		return nil, fmt.Errorf("the edit would make the file invalid: %w", err)
	}
	return b.Bytes(), nil
}

func (d *Document) writeUsers(b *bytes.Buffer) {
	if len(d.users) == 0 {
		b.WriteString("[]")
		return
	}
	separator := "[\n    "
	for _, user := range d.users {
		b.WriteString(separator)
		separator = ",\n    "
		_ = json.Indent(b, user, "    ", "  ")
	}
	b.WriteString("\n  ]")
}

// find returns the index of the last entry for name, which is the effective one, or -1.
func (d *Document) find(name string) int {
	if d.index == nil {
		d.index = make(map[string]int, len(d.users))
		for i := range d.users {
			var username string
			if json.Unmarshal(d.entry(i).get("username"), &username) == nil {
				d.index[username] = i
			}
		}
	}
	if i, found := d.index[name]; found {
		return i
	}
	return -1
}

// Add adds a user.
func (d *Document) Add(name string, c Change) error {
	switch {
	case name == "":
		return errors.New("the user name is empty")
	case !utf8.ValidString(name):
		return fmt.Errorf("the user name %s is not UTF-8", strconv.Quote(name))
	case d.find(name) >= 0:
		operand := textfile.ShellQuote(name)
		if strings.HasPrefix(name, "-") {
			operand = "-- " + operand // it would read as a flag
		}
		return fmt.Errorf("user %s already exists (change it with kaasd user set %s)", strconv.Quote(name), operand)
	case c.credentialCount() == 0:
		return fmt.Errorf("user %s needs a password, a TLS name or a service account", strconv.Quote(name))
	}
	d.index[name] = len(d.users)
	d.users = append(d.users, object{{"username", quoted(name)}}.text())
	return d.Set(name, c)
}

// Set updates an existing user.
func (d *Document) Set(name string, c Change) error {
	i := d.find(name)
	switch {
	case i < 0:
		return unknownUser(name)
	case c.credentialCount() > 1:
		return fmt.Errorf("user %s can have only one credential: password, TLS name or service account", strconv.Quote(name))
	case c.credentialCount() == 0 && !c.ChangesQuotas():
		return fmt.Errorf("nothing to change for user %s (specify a quota or a credential)", strconv.Quote(name))
	case !utf8.ValidString(c.TLSCN):
		return fmt.Errorf("the TLS name %s is not UTF-8", strconv.Quote(c.TLSCN))
	}
	if owner, taken := d.owner(c.TLSCN); taken && owner != name {
		return fmt.Errorf("the TLS name %s belongs to user %s (remove it there first)", strconv.Quote(c.TLSCN), strconv.Quote(owner))
	}
	user := d.entry(i)
	before := user.text()
	c.applyCredential(&user)
	if err := c.applyQuotas(&user); err != nil {
		return err
	}
	d.users[i] = user.text()
	d.changed = d.changed || !sameJSON(before, d.users[i])
	return nil
}

// owner returns the user that has tlsCN.
func (d *Document) owner(tlsCN string) (name string, ok bool) {
	if tlsCN == "" {
		return "", false
	}
	for i := range slices.Backward(d.users) {
		u := d.entry(i)
		var cn string
		if json.Unmarshal(u.get("tlsCN"), &cn) != nil || cn != tlsCN {
			continue
		}
		err := json.Unmarshal(u.get("username"), &name)
		return name, err == nil
	}
	return "", false
}

// Remove removes every entry for name.
func (d *Document) Remove(name string) error {
	if d.find(name) < 0 {
		return unknownUser(name)
	}
	for i := d.find(name); i >= 0; i = d.find(name) {
		d.users = slices.Delete(d.users, i, i+1)
		d.index = nil
		d.changed = true
	}
	return nil
}

// ErrUnknownUser is wrapped by the errors of Set and Remove for a name that is not in the file.
var ErrUnknownUser = errors.New("there is no user")

func unknownUser(name string) error {
	return fmt.Errorf("%w %s in the file (see kaasd user list, or create it with kaasd user add)", ErrUnknownUser, strconv.Quote(name))
}

// ChangesQuotas reports whether c sets a quota, a mode or a burst.
func (c Change) ChangesQuotas() bool { return len(c.Quotas) > 0 || c.Observe != nil || c.Burst != nil }

func (c Change) credentialCount() int {
	n := 0
	for _, given := range []bool{c.Scram != nil, c.TLSCN != "", c.ServiceAccount != nil} {
		if given {
			n++
		}
	}
	return n
}

// applyCredential sets the authType and its credential, if c has one.
func (c Change) applyCredential(user *object) {
	set := func(authType, field string, value json.RawMessage) {
		if !bytes.EqualFold(user.get("authType"), quoted(authType)) {
			user.set("authType", quoted(authType))
		}
		user.set(field, value)
		user.remove(slices.DeleteFunc([]string{"scram", "tlsCN", "serviceAccount", "plainPassword"}, func(f string) bool { return f == field })...)
	}
	switch {
	case c.Scram != nil:
		set(scramAuthType(c.Scram.Mechanism), "scram", c.scram(user.get("scram")))
	case c.TLSCN != "":
		set(AuthTLS, "tlsCN", quoted(c.TLSCN))
	case c.ServiceAccount != nil:
		account := object{{"name", quoted(c.ServiceAccount.Name)}, {"namespace", quoted(c.ServiceAccount.Namespace)}}
		set(AuthServiceAccount, "serviceAccount", account.text())
	}
}

// scram encodes the credential, keeping the unknown fields of before.
func (c Change) scram(before json.RawMessage) json.RawMessage {
	var o object
	if before != nil {
		o, _ = parseObject(before) // already validated
	}
	bytes64 := func(b []byte) json.RawMessage { return quoted(base64.StdEncoding.EncodeToString(b)) }
	o.set("salt", bytes64(c.Scram.Salt))
	o.set("storedKey", bytes64(c.Scram.StoredKey))
	o.set("serverKey", bytes64(c.Scram.ServerKey))
	o.set("iterations", json.RawMessage(strconv.Itoa(c.Scram.Iterations)))
	return o.text()
}

// applyQuotas sets or removes each quota in c.
func (c Change) applyQuotas(user *object) error {
	var o object
	if before := user.get("quotas"); before != nil {
		o, _ = parseObject(before) // already validated
	}
	left := len(c.Quotas)
	for _, q := range quotaFields {
		value, given := c.Quotas[q.key()]
		name := q.names[max(slices.IndexFunc(q.names, o.has), 0)] // the spelling of the file, if it has one
		text := strconv.FormatFloat(value, 'f', -1, 64)
		switch {
		case !given:
			continue
		case value < 0 || value > float64(q.highest):
			return fmt.Errorf("%s=%s is out of range: it must be from 0 (no quota) to %d", q.key(), text, q.highest)
		case value == 0:
			o.remove(name)
		default:
			o.set(name, json.RawMessage(text))
		}
		left--
	}
	if err := c.applyMode(&o); err != nil {
		return err
	}
	switch {
	case left > 0:
		return errors.New("the credentials file supports only producer_byte_rate, consumer_byte_rate, request_percentage and controller_mutation_rate")
	case len(o) > 0:
		user.set("quotas", o.text())
	case len(c.Quotas) > 0:
		user.remove("quotas")
	}
	return nil
}

// applyMode sets the mode and the burst in an object "quotas". They go with its last byte rate, or else
// a later quota would be observed without anyone asking for that.
func (c Change) applyMode(o *object) error {
	if !c.ChangesQuotas() {
		return nil
	}
	isSet := func(name string) bool {
		var v float64
		return json.Unmarshal(o.get(name), &v) == nil && v > 0
	}
	if !slices.ContainsFunc(slices.Concat(quotaFields[0].names, quotaFields[1].names), isSet) {
		if c.Observe != nil || c.Burst != nil && *c.Burst > 0 {
			return errors.New("mode and burst concern only the produce and fetch quotas, and the user has neither (set one as well)")
		}
		o.remove(modeField, burstField)
		return nil
	}
	switch {
	case c.Observe == nil:
	case *c.Observe:
		o.set(modeField, quoted(tenant.ModeObserve))
	case !bytes.Equal(o.get(modeField), quoted(tenant.ModeEnforce)):
		o.remove(modeField)
	}
	switch {
	case c.Burst == nil:
	case *c.Burst > 0:
		o.set(burstField, quoted(strconv.FormatFloat(c.Burst.Seconds(), 'f', -1, 64)+"s"))
	default:
		o.remove(burstField)
	}
	return nil
}
