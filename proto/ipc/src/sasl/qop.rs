use hadoop_conf::Configuration;
use hadoop_conf::keys::RPC_PROTECTION;
use hadoop_security::{SecurityError, UnknownProtection};

use super::SaslError;

/// The protection level of packets after a negotiation. Each value is one bit in the mask of RFC
/// 4752.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Qop {
    /// Authentication only.
    Auth = 1,
    /// Packets are signed.
    AuthInt = 2,
    /// Packets are signed and encrypted.
    AuthConf = 4,
}

/// The protection levels that one side accepts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QopMask {
    /// The levels in their configured order, which a client treats as its order of preference.
    in_order: [Option<Qop>; 3],
}

impl Qop {
    /// Whether packets are signed or encrypted.
    pub fn wraps(self) -> bool {
        self != Self::Auth
    }
}

impl QopMask {
    /// Reads the protection levels from `hadoop.rpc.protection`.
    pub fn from_configuration(conf: &Configuration) -> Result<Self, SecurityError> {
        let protection = conf.string(RPC_PROTECTION)?;
        Ok(Self::parse(protection.as_deref().unwrap_or_default())?)
    }

    /// Parses `hadoop.rpc.protection`: a case-insensitive, comma-separated list of
    /// `authentication`, `integrity` and `privacy`. An empty list means `authentication`.
    pub fn parse(protection: &str) -> Result<Self, UnknownProtection> {
        let mut mask = Self { in_order: [None; 3] };
        for word in protection.split([',', '\n']).map(str::trim).filter(|word| !word.is_empty()) {
            mask.add(match word.to_ascii_lowercase().as_str() {
                "authentication" => Qop::Auth,
                "integrity" => Qop::AuthInt,
                "privacy" => Qop::AuthConf,
                _ => return Err(UnknownProtection(word.to_owned())),
            });
        }
        if mask.bits() == 0 {
            mask.add(Qop::Auth);
        }
        Ok(mask)
    }

    fn add(&mut self, qop: Qop) {
        // The array has one slot for each of the three levels.
        let is_known = |known: &&mut Option<Qop>| known.is_none_or(|known| known == qop);
        if let Some(place) = self.in_order.iter_mut().find(is_known) {
            *place = Some(qop);
        }
    }

    /// Returns the bit mask in its wire format.
    pub fn bits(self) -> u8 {
        self.in_order.into_iter().flatten().fold(0, |bits, qop| bits | qop as u8)
    }

    /// Returns the level that a client chose, provided that `bits` selects exactly one accepted
    /// level.
    pub fn chosen(self, bits: u8) -> Option<Qop> {
        self.in_order.into_iter().flatten().find(|qop| *qop as u8 == bits)
    }

    /// Returns the level that the client prefers among those that a server offers.
    pub fn choose(self, offered: u8) -> Option<Qop> {
        self.in_order.into_iter().flatten().find(|qop| offered & *qop as u8 != 0)
    }
}

/// The maximum buffer size that the server advertises: 64 KiB, as in Hadoop. Clients ignore it.
const MAX_BUFFER_BYTES: u32 = 0x01_00_00;

/// The last challenge of RFC 4752, before it is wrapped: mask and 24-bit buffer size.
pub fn security_layer_offer(mask: QopMask) -> [u8; 4] {
    let [_, high, middle, low] = MAX_BUFFER_BYTES.to_be_bytes();
    [mask.bits(), high, middle, low]
}

/// The client's answer to the offer, before it is wrapped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SecurityLayerChoice {
    /// The chosen protection.
    pub qop: Qop,
    /// The size of the largest wrapped token that the client accepts, in bytes.
    pub max_buffer_bytes: u32,
    /// The user that the client wants to act as, which must be the client's own principal.
    pub authorization_id: Option<String>,
}

impl SecurityLayerChoice {
    /// Chooses a protection level from the server's unwrapped offer.
    pub(crate) fn of_client(offer: &[u8], protections: QopMask) -> Result<Self, SaslError> {
        let [offered, _, _, _] = *offer else {
            return Err(SaslError::sasl("the server's security layer offer is malformed"));
        };
        let qop = protections.choose(offered).ok_or_else(|| {
            let own = protections.bits();
            let bits =
                format!("the server offers {offered:#05b}, but this client accepts {own:#05b}");
            SaslError::sasl(format!(
                "no protection level in common with the server ({bits}); hadoop.rpc.protection \
                 must be the same on both sides"
            ))
        })?;
        let max_buffer_bytes = if qop.wraps() { MAX_BUFFER_BYTES } else { 0 };
        Ok(Self { qop, max_buffer_bytes, authorization_id: None })
    }

    /// Encodes the client's response in its wire format.
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let [_, high, middle, low] = self.max_buffer_bytes.to_be_bytes();
        let name = self.authorization_id.as_deref().unwrap_or_default();
        [&[self.qop as u8, high, middle, low], name.as_bytes()].concat()
    }

    /// Parses and validates the client's response as specified in RFC 4752.
    pub(crate) fn parse(bytes: &[u8], offered: QopMask) -> Result<Self, SaslError> {
        let Some(([bits, high, middle, low], authorization_id)) = bytes.split_first_chunk::<4>()
        else {
            return Err(SaslError::sasl("the client's security layer message is too short"));
        };
        let qop = offered.chosen(*bits).ok_or_else(|| {
            SaslError::sasl(format!(
                "the client chose a security layer that was not offered: {bits}"
            ))
        })?;
        let authorization_id = match authorization_id {
            [] => None,
            name => Some(String::from_utf8(name.to_vec()).map_err(|_| {
                SaslError::sasl("the client's authorization ID is not valid UTF-8")
            })?),
        };
        let max_buffer_bytes = u32::from_be_bytes([0, *high, *middle, *low]);
        Ok(Self { qop, max_buffer_bytes, authorization_id })
    }

    /// Checks that the client asks to act only as itself.
    pub(crate) fn check_authorization_id(&self, user: &str) -> Result<(), SaslError> {
        match &self.authorization_id {
            Some(wanted) if wanted != user => {
                Err(SaslError::sasl(format!("{user} is not authorized to connect as {wanted}")))
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mask_follows_rpc_protection() {
        // JN-033
        let cases = [
            ("authentication", 1),
            ("integrity", 2),
            ("privacy", 4),
            ("authentication,privacy", 5),
            (" Authentication , INTEGRITY,privacy ", 7),
            ("", 1),
        ];
        for (text, bits) in cases {
            assert_eq!(QopMask::parse(text).unwrap().bits(), bits, "{text}");
        }
        assert_eq!(QopMask::parse("auth"), Err(UnknownProtection("auth".into())));
    }

    #[test]
    fn client_chooses_one_of_the_offered() {
        // JN-033
        let mask = QopMask::parse("authentication,privacy").unwrap();
        assert_eq!(mask.chosen(4), Some(Qop::AuthConf));
        assert_eq!(mask.chosen(2), None);
        assert_eq!(mask.chosen(5), None);
        assert_eq!(mask.chosen(0), None);
    }

    #[test]
    fn a_client_chooses_the_first_of_its_own_that_is_offered() {
        let mask = QopMask::parse("privacy,authentication,privacy").unwrap();
        assert_eq!(mask.choose(7), Some(Qop::AuthConf));
        assert_eq!(mask.choose(3), Some(Qop::Auth));
        assert_eq!(mask.choose(2), None);
    }

    #[test]
    fn offer_is_mask_and_64_kib() {
        // JN-033
        let mask = QopMask::parse("authentication,privacy").unwrap();
        assert_eq!(security_layer_offer(mask), [5, 1, 0, 0]);
    }

    #[test]
    fn answer_is_read_with_and_without_authorization_id() {
        let mask = QopMask::parse("integrity").unwrap();
        let plain = SecurityLayerChoice::parse(&[2, 0, 255, 0], mask).unwrap();
        assert_eq!((plain.qop, plain.max_buffer_bytes), (Qop::AuthInt, 0xff00));
        assert_eq!(plain.check_authorization_id("nn/a@R"), Ok(()));
        let named = SecurityLayerChoice::parse(b"\x02\x00\x00\x00nn/a@R", mask).unwrap();
        assert_eq!(named.check_authorization_id("nn/a@R"), Ok(()));
        assert!(named.check_authorization_id("nn/b@R").is_err());
    }

    #[test]
    fn short_unoffered_or_garbled_answers_are_refused() {
        let mask = QopMask::parse("integrity").unwrap();
        for bytes in [&b""[..], b"\x02\x00\x00", b"\x01\x00\x00\x00", b"\x02\x00\x00\x00\xff"] {
            assert!(SecurityLayerChoice::parse(bytes, mask).is_err(), "{bytes:?}");
        }
    }
}
