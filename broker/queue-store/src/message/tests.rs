use machine::queue::GroupKey;

use super::Message;

#[test]
fn a_number_in_a_header_is_the_key_that_its_text_is() {
    let keyed = |key: amqp_wire::Value| {
        let headers = amqp_wire::Table(vec![("customer".into(), key)]);
        let properties = amqp_wire::Properties {
            headers: Some(headers),
            ..amqp_wire::Properties::default()
        };
        Message {
            properties: properties.to_bytes(),
            ..Message::default()
        }
    };
    let of = GroupKey::Header("customer".into());
    let number = keyed(amqp_wire::Value::I32(42));
    assert_eq!(number.key(&of).as_deref(), Some("42"));
    let text = keyed("42".into());
    assert_eq!(number.group(Some(&of)), text.group(Some(&of)));
}
