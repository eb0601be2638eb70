package notify

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"mime"
	"net"
	"net/mail"
	"net/smtp"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	smtpurl "github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
)

// mailer sends notifications by SMTP. It always sends plain text, and ignores the URL's usehtml option.
type mailer struct{ smtpurl.Config }

// newMailSender returns the sender for an smtp:// URL.
func newMailSender(u *url.URL) (sender, error) {
	m := &mailer{smtpurl.Config{Port: smtpurl.DefaultSMTPPort, Auth: smtpurl.AuthUnknown, Encryption: smtpurl.EncAuto,
		UseStartTLS: true, ClientHost: "localhost"}}
	if err := m.SetURL(u); err != nil {
		return nil, err
	}
	m.FixEmailTags()
	if name, err := os.Hostname(); err == nil && m.ClientHost == "auto" {
		m.ClientHost = name
	}
	return m.send, nil
}

func (m *mailer) send(ctx context.Context, title, body string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(m.Host, strconv.Itoa(int(m.Port))))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	client, err := m.startSession(conn)
	if err != nil {
		return err
	}
	if auth := m.chooseAuth(client); auth != nil {
		if err := client.Auth(auth); err != nil {
			return fmt.Errorf("authenticating: %w", err)
		}
	}
	var errs []error
	for _, to := range m.ToAddresses { // one refused recipient must not block the others
		if err := m.sendTo(client, to, title, body); err != nil {
			errs = append(errs, err, client.Reset())
		}
	}
	_ = client.Quit() // the server has already accepted the mail
	return errors.Join(errs...)
}

// startSession starts an SMTP session. It uses TLS if the URL requires it or the server offers it.
func (m *mailer) startSession(conn net.Conn) (*smtp.Client, error) {
	config := &tls.Config{
		ServerName:         m.Host,
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: m.SkipTLSVerify, //nolint:gosec // only with skiptlsverify in the URL
	}
	isImplicitByPort := m.Encryption == smtpurl.EncAuto && m.Port == smtpurl.ImplicitTLSPort
	isImplicit := m.Encryption == smtpurl.EncImplicitTLS || isImplicitByPort
	if isImplicit {
		conn = tls.Client(conn, config)
	}
	client, err := smtp.NewClient(conn, m.Host)
	if err != nil {
		return nil, err
	}
	if err := client.Hello(m.ClientHost); err != nil || isImplicit {
		return client, err
	}
	if offered, _ := client.Extension("STARTTLS"); offered && m.UseStartTLS {
		return client, client.StartTLS(config)
	}
	if m.RequireStartTLS || m.Encryption == smtpurl.EncExplicitTLS || m.Auth == smtpurl.AuthOAuth2 {
		return nil, errors.New("no STARTTLS")
	}
	return client, nil
}

// chooseAuth returns the SMTP authentication mechanism to use, or nil if no login is needed.
func (m *mailer) chooseAuth(client *smtp.Client) smtp.Auth {
	_, offered := client.Extension("AUTH")
	hasOnlyLogin := strings.Contains(offered, "LOGIN") && !strings.Contains(offered, "PLAIN") // as on Microsoft's servers
	switch {
	case m.Auth == smtpurl.AuthNone, m.Auth == smtpurl.AuthUnknown && m.Username == "":
		return nil
	case m.Auth == smtpurl.AuthCRAMMD5:
		return smtp.CRAMMD5Auth(m.Username, m.Password)
	case m.Auth == smtpurl.AuthOAuth2:
		return smtpurl.OAuth2Auth(m.Username, m.Password)
	case m.Auth == smtpurl.AuthLogin, m.Auth == smtpurl.AuthUnknown && hasOnlyLogin:
		return smtpurl.LoginAuth(m.Username, m.Password, m.Host)
	}
	return smtp.PlainAuth("", m.Username, m.Password, m.Host)
}

func (m *mailer) sendTo(client *smtp.Client, to, title, body string) error {
	if err := client.Mail(m.FromAddress); err != nil {
		return err
	}
	if err := client.Rcpt(to); err != nil {
		return err
	}
	data, err := client.Data()
	if err != nil {
		return err
	}
	from := mail.Address{Name: m.FromName, Address: m.FromAddress}
	domain := m.FromAddress[strings.LastIndex(m.FromAddress, "@")+1:]
	_, err = fmt.Fprintf(data, "From: %s\nTo: %s\nSubject: %s\nDate: %s\nMessage-ID: <%s@%s>\n"+
		"MIME-Version: 1.0\nContent-Type: text/plain; charset=utf-8\nContent-Transfer-Encoding: 8bit\n\n%s\n",
		from.String(), to, mime.QEncoding.Encode("utf-8", title), time.Now().Format(time.RFC1123Z), rand.Text(),
		domain, body)
	return errors.Join(err, data.Close())
}
