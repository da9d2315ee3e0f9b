//! The input as a certificate whose name is mapped, and as mapping rules.
#![no_main]

use std::sync::LazyLock;

use libfuzzer_sys::fuzz_target;

#[path = "../../../net/src/certificate.rs"]
#[allow(dead_code)]
mod certificate;
#[path = "../../src/principal.rs"]
mod principal;

static RULES: LazyLock<principal::Rules> =
    LazyLock::new(|| principal::Rules::parse("RULE:^CN=([^,]*),O=(.*)$/$1@$2/L,DEFAULT").unwrap());

fuzz_target!(|data: &[u8]| {
    if let Some(certificate) = certificate::Certificate::parse(data) {
        assert!(!certificate.subject.contains('\0'));
        assert_eq!(
            RULES.apply(&certificate.subject).is_some(),
            !certificate.subject.is_empty()
        );
    }
    // Rules come from the broker's own file. Longer ones only make the compiler of patterns slow.
    if data.len() <= 200
        && let Ok(rules) = principal::Rules::parse(&String::from_utf8_lossy(data))
    {
        assert_ne!(rules.apply("CN=ann,O=Shop").as_deref(), Some(""));
    }
});
