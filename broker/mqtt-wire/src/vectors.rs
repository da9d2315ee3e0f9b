//! Packets that an outside codec wrote: paho-mqtt 2.2.0 for Python.

use bytes::BytesMut;

pub(crate) const CONNECT_31: &str = "102500064d514973647003ee003c000269640003772f74000362796500017500\
    06736563726574";
pub(crate) const CONNECT_311: &str = "102300044d51545404ee003c000269640003772f740003627965000175000673\
    6563726574";
pub(crate) const PUBLISH_311: &str = "3d0a0004612fc3a901026869";
pub(crate) const SUBSCRIBE_311: &str = "820e00010003612f2b010003232f7802";
pub(crate) const UNSUBSCRIBE_311: &str = "a20a00020003612f2b000162";
pub(crate) const CONNECT_5: &str = "107200044d51545405ee003c2311000111701500014d16000164170019012100\
    142200032600016100016227000003e8000269642a0101020000000903000374\
    2f700800017209000200ff18000000052600016b0001312600016b0002c3a900\
    03772f7400036279650001750006736563726574";
pub(crate) const PUBLISH_5: &str = "3d330004612fc3a901022801010200000009030003742f700800017209000200\
    ff2300022600016b0001312600016b0002c3a96869";
pub(crate) const SUBSCRIBE_5: &str = "82120001030bac020003612f2b2d0003232f7802";
pub(crate) const UNSUBSCRIBE_5: &str = "a212000207260001610001620003612f2b000162";
pub(crate) const DISCONNECT_5: &str = "e00d040b11000000071f0003776879";
pub(crate) const DELIVERY_5: &str =
    "321e00017400071602000000090b010bffffff7f230002260001610001626869";
pub(crate) const CONNACK_PROPERTIES: &str = "321100000007120002696413001e1500014d160001641a0001721c0001732100\
    142200102401250027000003e8280029002a00";

/// Hexadecimal digits. Spaces are ignored.
pub(crate) fn hex(text: &str) -> BytesMut {
    let digits = text.replace(' ', "");
    let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
    (0..digits.len()).step_by(2).map(byte).collect()
}

/// As [`hex`], with the remaining length put in after the first byte.
pub(crate) fn framed(text: &str) -> BytesMut {
    let bytes = hex(text);
    let mut out = BytesMut::from(&bytes[..1]);
    crate::field::put_varint(&mut out, bytes.len() - 1);
    out.extend_from_slice(&bytes[1..]);
    out
}

/// The properties of [`PUBLISH_5`] and of the will in [`CONNECT_5`].
pub(crate) fn forwarded() -> crate::Forwarded<'static> {
    crate::Forwarded {
        is_utf8: true,
        content_type: Some("t/p"),
        response_topic: Some("r"),
        correlation_data: Some(b"\0\xff"),
        user: vec![("k", "1"), ("k", "é")],
    }
}
