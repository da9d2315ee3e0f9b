use super::*;
use crate::pki::Certificate;

const START: i64 = 1_800_000_000;
const YEAR: i64 = 365 * 86_400;

fn at(seconds: i64, request: Option<&str>, is_loaded: bool) -> Situation<'_> {
    Situation {
        cluster: "main",
        now: START + seconds,
        request,
        grace: 100,
        is_loaded,
    }
}

fn new(request: Option<&str>) -> Ca {
    Ca::generate("id", &at(0, request, false), None).unwrap()
}

fn phase(ca: &Ca) -> Option<RotationPhase> {
    ca.rotation.as_ref().map(Rotation::phase)
}

#[test]
fn each_phase_waits_for_the_brokers_and_then_for_the_clients_and_survives_a_restart() {
    use RotationPhase::{DropOld, Reissue, TrustBoth};
    let mut ca = new(None);
    let old = ca.signer.certificate().clone();
    for (seconds, is_loaded, expected, old_signs, trusted) in [
        (1, true, Some(TrustBoth), true, 2),
        (500, false, Some(TrustBoth), true, 2),
        (600, true, Some(TrustBoth), true, 2),
        (699, true, Some(TrustBoth), true, 2),
        (700, false, Some(TrustBoth), true, 2),
        (700, true, Some(Reissue), false, 2),
        (900, true, Some(Reissue), false, 2),
        (1000, true, Some(DropOld), false, 1),
        (1001, false, Some(DropOld), false, 1),
        (1002, true, None, false, 1),
        (1003, true, None, false, 1),
    ] {
        let next = ca.advance(&at(seconds, Some("a"), is_loaded)).unwrap();
        ca = Ca::read(&next.files()).unwrap();
        assert_eq!(ca, next);
        let bundle = Certificate::parse_all(&ca.bundle()).unwrap();
        assert!(bundle.contains(ca.signer.certificate()));
        let found = (phase(&ca), *ca.signer.certificate() == old, bundle.len());
        assert_eq!(found, (expected, old_signs, trusted), "at {seconds}");
    }
}

#[test]
fn a_rotation_begins_for_a_new_request_or_after_two_thirds_of_the_lifetime() {
    for (seconds, request, begins) in [
        (1, Some("first"), false),
        (1, None, false),
        (1, Some("second"), true),
        (6 * YEAR, None, false),
        (7 * YEAR, None, true),
    ] {
        let ca = new(Some("first")).advance(&at(seconds, request, true));
        assert_eq!(
            phase(&ca.unwrap()).is_some(),
            begins,
            "{seconds} {request:?}"
        );
    }
}

#[test]
fn an_expired_ca_is_replaced_at_once() {
    let ca = new(None).advance(&at(11 * YEAR, None, false)).unwrap();
    assert_eq!(phase(&ca), None);
    assert!(ca.signer.certificate().not_after > START + 20 * YEAR);
}

#[test]
fn a_lost_ca_stays_trusted_beside_its_successor() {
    let lost = new(None).bundle();
    let ca = Ca::generate("id", &at(1, None, false), Some(lost.clone())).unwrap();
    assert_eq!(phase(&ca), Some(RotationPhase::Reissue));
    assert!(ca.bundle().starts_with(&lost));
}
