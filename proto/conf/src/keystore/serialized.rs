//! Reads the serialized Java objects of a JCEKS keystore, `SealedObject` and `SecretKeySpec`. These
//! classes have only string and byte array fields, so the reader needs no recursion and follows no
//! references. Source: "Java Object Serialization Specification", chapter 6.

use bytes::Buf;

const STREAM_HEADER: [u8; 4] = [0xac, 0xed, 0, 5];

const TC_NULL: u8 = 0x70;
const TC_REFERENCE: u8 = 0x71;
const TC_CLASSDESC: u8 = 0x72;
const TC_OBJECT: u8 = 0x73;
const TC_STRING: u8 = 0x74;
const TC_ARRAY: u8 = 0x75;
const TC_ENDBLOCKDATA: u8 = 0x78;

/// The fields of an object that hold byte arrays, each with its name.
pub(super) struct ByteFields<'a>(Vec<(&'a [u8], &'a [u8])>);

impl<'a> ByteFields<'a> {
    /// Consumes a stream that contains one object from the start of `rest`. Returns `None` if the
    /// stream is malformed, or if the object has fields of other types.
    pub(super) fn read(rest: &mut &'a [u8]) -> Option<Self> {
        *rest = rest.strip_prefix(&STREAM_HEADER)?.strip_prefix(&[TC_OBJECT])?;
        let mut fields = Vec::new();
        // The values of a superclass come before those of its subclass.
        for name in read_classes(rest)?.into_iter().rev().flatten() {
            if let Some(after_tag) = rest.strip_prefix(&[TC_ARRAY]) {
                *rest = after_tag;
                fields.push((name, read_byte_array(rest)?));
            } else {
                skip_string(rest)?;
            }
        }
        Some(Self(fields))
    }

    pub(super) fn get(&self, name: &str) -> Option<&'a [u8]> {
        self.0.iter().find(|(field, _)| *field == name.as_bytes()).map(|(_, bytes)| *bytes)
    }
}

/// Returns the field names of a class and of each of its superclasses.
fn read_classes<'a>(rest: &mut &'a [u8]) -> Option<Vec<Vec<&'a [u8]>>> {
    let mut classes = Vec::new();
    loop {
        match rest.try_get_u8().ok()? {
            TC_NULL => return Some(classes),
            TC_CLASSDESC => {}
            _ => return None,
        }
        let _name = read_text(rest)?;
        let (_version, _flags) = (rest.try_get_u64().ok()?, rest.try_get_u8().ok()?);
        let count = rest.try_get_u16().ok()?;
        classes.push((0..count).map(|_| read_field_name(rest)).collect::<Option<_>>()?);
        *rest = rest.strip_prefix(&[TC_ENDBLOCKDATA])?;
    }
}

fn read_field_name<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let _type_code = rest.try_get_u8().ok().filter(|code| matches!(code, b'L' | b'['))?;
    let name = read_text(rest)?;
    skip_string(rest)?;
    Some(name)
}

fn read_byte_array<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    // Only the first array describes its class. Later arrays refer to that description.
    match rest.strip_prefix(&[TC_REFERENCE]) {
        Some(handle) => *rest = handle.get(size_of::<u32>()..)?,
        None => drop(read_classes(rest)?),
    }
    let length = rest.try_get_u32().ok()?;
    rest.split_off(..length as usize)
}

/// Skips a string, a reference to an earlier string, or `null`.
fn skip_string(rest: &mut &[u8]) -> Option<()> {
    match rest.try_get_u8().ok()? {
        TC_NULL => Some(()),
        TC_REFERENCE => rest.try_get_u32().ok().map(drop),
        TC_STRING => read_text(rest).map(drop),
        _ => None,
    }
}

fn read_text<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    let length = rest.try_get_u16().ok()?;
    rest.split_off(..usize::from(length))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A `SecretKeySpec` as Java 17 writes it.
    const KEY: &[u8] =
        b"\xac\xed\0\x05sr\0\x1fjavax.crypto.spec.SecretKeySpec[G\x0bf\xe20aM\x02\0\x02\
        L\0\talgorithmt\0\x12Ljava/lang/String;[\0\x03keyt\0\x02[Bxpt\0\x03AES\
        ur\0\x02[B\xac\xf3\x17\xf8\x06\x08T\xe0\x02\0\0xp\0\0\0\x06secret";

    #[test]
    fn an_object_is_read_up_to_its_end_and_refused_if_truncated() {
        let stream = [KEY, b"next entry"].concat();
        let mut rest = &stream[..];
        let fields = ByteFields::read(&mut rest).unwrap();
        assert_eq!((fields.get("key"), fields.get("other")), (Some(&b"secret"[..]), None));
        assert_eq!(rest, b"next entry");
        for length in 0..KEY.len() {
            assert!(ByteFields::read(&mut &KEY[..length]).is_none(), "{length}");
        }
    }

    #[test]
    fn a_class_that_is_its_own_superclass_is_refused() {
        let stream = b"\xac\xed\0\x05sr\0\x01A\0\0\0\0\0\0\0\0\x02\0\0xq\0\x7e\0\0";
        assert!(ByteFields::read(&mut &stream[..]).is_none());
    }
}
