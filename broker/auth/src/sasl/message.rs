//! The single message of a PLAIN client and of an OAUTHBEARER client.

/// The user and the password. `None` also if the client asks to act as another user.
pub(super) fn plain(message: &[u8]) -> Option<(&str, &[u8])> {
    let mut parts = message.split(|byte| *byte == 0);
    let (acting_as, user, password) = (parts.next()?, parts.next()?, parts.next()?);
    let is_valid = parts.next().is_none()
        && !password.is_empty()
        && (acting_as.is_empty() || acting_as == user);
    is_valid.then_some((std::str::from_utf8(user).ok()?, password))
}

/// The user that the client asks to act as, and its token.
pub(super) fn bearer(message: &[u8]) -> Option<(Option<&str>, &str)> {
    let mut fields = std::str::from_utf8(message)
        .ok()?
        .strip_suffix("\x01\x01")?
        .split('\x01');
    let acting_as = match fields.next()?.strip_prefix("n,")?.strip_suffix(',')? {
        "" => None,
        named => Some(named.strip_prefix("a=")?).filter(|name| !name.is_empty()),
    };
    let (scheme, token) = fields
        .find_map(|field| field.strip_prefix("auth="))?
        .split_once(' ')?;
    scheme
        .eq_ignore_ascii_case("bearer")
        .then(|| (acting_as, token.trim()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_messages() {
        assert_eq!(plain(b"\0ann\0pw"), Some(("ann", &b"pw"[..])));
        assert_eq!(plain(b"ann\0ann\0pw"), Some(("ann", &b"pw"[..])));
        for refused in [&b"root\0ann\0pw"[..], b"\0ann\0", b"\0ann\0pw\0", b"ann"] {
            assert_eq!(plain(refused), None);
        }
    }

    #[test]
    fn bearer_messages() {
        assert_eq!(
            bearer(b"n,,\x01auth=Bearer a.b.c\x01\x01"),
            Some((None, "a.b.c"))
        );
        assert_eq!(
            bearer(b"n,a=ann,\x01x=y\x01auth=bearer t\x01\x01"),
            Some((Some("ann"), "t"))
        );
        assert_eq!(bearer(b"n,,\x01auth=Basic t\x01\x01"), None);
    }
}
