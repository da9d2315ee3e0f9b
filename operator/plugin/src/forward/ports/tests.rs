use super::*;

#[tokio::test]
async fn a_taken_port_is_replaced_for_a_broker_and_refused_for_a_service() {
    let (offset, first) = (0..OFFSET_MAX)
        .find_map(|offset| Some((offset, open(FIRST_BROKER + offset).ok()?)))
        .unwrap();
    let taken = first.local_addr().unwrap();
    let second = open_broker(0, offset).unwrap().local_addr().unwrap();
    assert!(second.ip().is_loopback() && second != taken);

    let error = open_service(Service::Kafka, taken.port() - api::port::KAFKA).unwrap_err();
    assert!(error.to_string().contains("--port-offset"), "{error}");
}

#[tokio::test]
async fn broker_ids_are_bounded() {
    assert!(open_broker(BROKER_ID_MAX.into(), OFFSET_MAX).is_ok());
    for broker in [-1, i32::from(BROKER_ID_MAX) + 1, i32::MAX] {
        assert!(open_broker(broker, 0).is_err(), "{broker}");
    }
}
