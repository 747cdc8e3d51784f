package notify

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/mail"
	"net/url"
	"slices"
)

// Way is an entry under notify: in the file of --config. It has one of the first five fields.
type Way struct {
	Alertmanager string `yaml:"alertmanager,omitempty"` // URL of an Alertmanager
	Webhook      string `yaml:"webhook,omitempty"`      // a URL that gets what Alertmanager's webhooks get
	Ntfy         string `yaml:"ntfy,omitempty"`         // URL of a topic of ntfy
	Email        string `yaml:"email,omitempty"`        // an e-mail address
	MQTT         string `yaml:"mqtt,omitempty"`         // URL of the broker that Home Assistant uses

	Token string `yaml:"token,omitempty"` // a bearer token for the URL

	SMTP     string `yaml:"smtp,omitempty"`     // host:port of the server for e-mail
	From     string `yaml:"from,omitempty"`     // the sender of e-mail; default: the address of the reader
	Username string `yaml:"username,omitempty"` // the user to log in with
	Password string `yaml:"password,omitempty"` // its password
}

// Check returns an error that says what is wrong.
func (w Way) Check() error {
	given := 0
	for _, s := range []string{w.Alertmanager, w.Webhook, w.Ntfy, w.Email, w.MQTT} {
		if s != "" {
			given++
		}
	}
	if given != 1 {
		return errors.New("it needs one of alertmanager, webhook, ntfy, email and mqtt")
	}
	if w.Email != "" {
		return w.checkEmail()
	}
	schemes, example := []string{"http", "https"}, "https://example.org/path"
	if w.MQTT != "" {
		schemes, example = []string{"tcp", "mqtt", "ssl", "tls", "mqtts"}, "tcp://user:password@homeassistant:1883"
	}
	u, err := url.Parse(w.url())
	if err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme) {
		return fmt.Errorf("%s is not a URL, such as %s", w.kind(), example)
	}
	if w.MQTT != "" && w.Token != "" {
		return errors.New("token is not for mqtt: put the login into the URL, as in tcp://user:password@homeassistant:1883")
	}
	if w.Ntfy != "" && len(u.Path) < 2 {
		return errors.New("ntfy has no topic: add one, such as https://ntfy.sh/freezer-4711")
	}
	if w.SMTP+w.From+w.Username+w.Password != "" {
		return errors.New("smtp, from, username and password are for email: put the login into the URL, as in https://user:password@example.org")
	}
	return nil
}

func (w Way) checkEmail() error {
	if _, err := mail.ParseAddress(w.Email); err != nil {
		return fmt.Errorf("email: %q is not an address: %w", w.Email, err)
	}
	if w.From != "" {
		if _, err := mail.ParseAddress(w.From); err != nil {
			return fmt.Errorf("from: %q is not an address: %w", w.From, err)
		}
	}
	if _, _, err := net.SplitHostPort(w.SMTP); err != nil {
		return fmt.Errorf("smtp: %q is not the host:port of a mail server, such as smtp.example.org:587", w.SMTP)
	}
	if w.Token != "" {
		return errors.New("token is not for email: use username and password")
	}
	return nil
}

func (w Way) url() string { return w.Alertmanager + w.Webhook + w.Ntfy + w.MQTT }

// kind is the name of the field that is given.
func (w Way) kind() string {
	switch {
	case w.Alertmanager != "":
		return "alertmanager"
	case w.Webhook != "":
		return "webhook"
	case w.Ntfy != "":
		return "ntfy"
	case w.MQTT != "":
		return "mqtt"
	}
	return "email"
}

// name tells ways apart, in metrics and series. It does not reveal a secret topic.
func (w Way) name() string {
	sum := sha256.Sum256([]byte(w.url() + w.Email))
	return fmt.Sprintf("%s-%x", w.kind(), sum[:3])
}
