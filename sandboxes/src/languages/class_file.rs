//! Parses just enough of a JVM class file to find out whether it has a main method (JVMS chapter
//! 4).
//!
//! The bytes are compiled from untrusted source code. Every read is bounds-checked, and a malformed
//! file is treated as having no main method.

use std::collections::BTreeMap;

const PUBLIC: u16 = 0x0001;
const PRIVATE: u16 = 0x0002;
const STATIC: u16 = 0x0008;
const ABSTRACT: u16 = 0x0400;
/// The class file version of Java 25, whose launcher accepts more kinds of `main` (JEP 512).
const JAVA_25: u16 = 69;
/// How many supertypes of a class are searched for `main`.
const MAX_SUPERTYPES: usize = 32;

/// A kind of main method. Earlier ones are more likely to be meant as the entry point.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Main {
    /// `public static void main(String[])`.
    Classic,
    Static,
    Instance,
}

struct Class {
    name: String,
    supertypes: Vec<String>,
    is_abstract: bool,
    main: Option<Main>,
}

/// Returns the fully qualified names of the classes that `java` can start, sorted.
pub(super) fn main_classes<'a>(files: impl Iterator<Item = &'a [u8]>) -> Vec<(String, Main)> {
    let classes: BTreeMap<_, _> = files
        .filter_map(parse)
        .map(|class| (class.name.clone(), class))
        .collect();
    let main_of = |class: &Class| match class.main {
        Some(Main::Instance) | None if class.is_abstract => None,
        None => inherited(class, &classes),
        own => own,
    };
    classes
        .values()
        .filter_map(|class| Some((class.name.clone(), main_of(class)?)))
        .collect()
}

/// Finds an instance method `main` in a supertype. A static one is started through its own class.
fn inherited(class: &Class, classes: &BTreeMap<String, Class>) -> Option<Main> {
    let mut waiting = Vec::from_iter(&class.supertypes);
    for _ in 0..MAX_SUPERTYPES {
        match classes.get(waiting.pop()?) {
            Some(above) if above.main == Some(Main::Instance) => return above.main,
            Some(above) => waiting.extend(&above.supertypes),
            None => {}
        }
    }
    None
}

fn parse(bytes: &[u8]) -> Option<Class> {
    let mut reader = Reader { bytes };
    if reader.u32()? != 0xCAFE_BABE {
        return None;
    }
    reader.skip(2)?;
    let version = reader.u16()?;
    let pool = Pool::read(&mut reader)?;
    let name_at = |index| {
        Some(
            std::str::from_utf8(pool.class_name(index)?)
                .ok()?
                .replace('/', "."),
        )
    };
    let is_abstract = reader.u16()? & ABSTRACT != 0;
    let name = name_at(reader.u16()?)?;
    let mut supertypes = vec![reader.u16()?];
    for _ in 0..reader.u16()? {
        supertypes.push(reader.u16()?);
    }
    supertypes.truncate(MAX_SUPERTYPES);
    members(&mut reader, |_, _, _| ())?;
    let mut mains = Vec::new();
    members(&mut reader, |flags, name, descriptor| {
        if pool.text(name) == Some(b"main") {
            mains.extend(
                pool.text(descriptor)
                    .and_then(|descriptor| kind_of_main(flags, descriptor, version)),
            );
        }
    })?;
    Some(Class {
        name,
        supertypes: supertypes.into_iter().filter_map(name_at).collect(),
        is_abstract,
        main: mains.into_iter().min(),
    })
}

fn kind_of_main(flags: u16, descriptor: &[u8], version: u16) -> Option<Main> {
    let takes_arguments = descriptor == b"([Ljava/lang/String;)V";
    if takes_arguments && flags & (PUBLIC | STATIC) == PUBLIC | STATIC {
        return Some(Main::Classic);
    }
    // Since Java 25, `main` need not be public or static, and may have no parameters.
    let has_main_signature = takes_arguments || descriptor == b"()V";
    let is_private = flags & PRIVATE != 0;
    let is_main = version >= JAVA_25 && has_main_signature && !is_private;
    is_main.then_some(if flags & STATIC == 0 {
        Main::Instance
    } else {
        Main::Static
    })
}

/// Calls `each` with the flags, name index and descriptor index of every field or method.
fn members(reader: &mut Reader<'_>, mut each: impl FnMut(u16, u16, u16)) -> Option<()> {
    for _ in 0..reader.u16()? {
        each(reader.u16()?, reader.u16()?, reader.u16()?);
        for _ in 0..reader.u16()? {
            reader.skip(2)?;
            let length = reader.u32()?;
            reader.skip(usize::try_from(length).ok()?)?;
        }
    }
    Some(())
}

struct Reader<'a> {
    bytes: &'a [u8],
}

impl<'a> Reader<'a> {
    fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (taken, rest) = self.bytes.split_at_checked(length)?;
        self.bytes = rest;
        Some(taken)
    }

    fn skip(&mut self, length: usize) -> Option<()> {
        self.take(length).map(|_| ())
    }

    fn u8(&mut self) -> Option<u8> {
        Some(self.take(1)?[0])
    }

    fn u16(&mut self) -> Option<u16> {
        Some(u16::from_be_bytes(self.take(2)?.try_into().ok()?))
    }

    fn u32(&mut self) -> Option<u32> {
        Some(u32::from_be_bytes(self.take(4)?.try_into().ok()?))
    }
}

enum Constant<'a> {
    Text(&'a [u8]),
    Class(u16),
    Other,
}

struct Pool<'a>(Vec<Constant<'a>>);

impl<'a> Pool<'a> {
    fn read(reader: &mut Reader<'a>) -> Option<Self> {
        let count = usize::from(reader.u16()?);
        // Entry 0 does not exist; longs and doubles take two entries (JVMS 4.4.5).
        let mut constants = vec![Constant::Other];
        while constants.len() < count {
            let constant = match reader.u8()? {
                1 => {
                    let length = reader.u16()?;
                    Constant::Text(reader.take(usize::from(length))?)
                }
                7 => Constant::Class(reader.u16()?),
                8 | 16 | 19 | 20 => skipped(reader, 2)?,
                15 => skipped(reader, 3)?,
                3 | 4 | 9..=12 | 17 | 18 => skipped(reader, 4)?,
                5 | 6 => {
                    constants.push(Constant::Other);
                    skipped(reader, 8)?
                }
                _ => return None,
            };
            constants.push(constant);
        }
        Some(Self(constants))
    }

    fn text(&self, index: u16) -> Option<&'a [u8]> {
        match self.0.get(usize::from(index))? {
            Constant::Text(text) => Some(text),
            _ => None,
        }
    }

    fn class_name(&self, index: u16) -> Option<&'a [u8]> {
        match self.0.get(usize::from(index))? {
            Constant::Class(name) => self.text(*name),
            _ => None,
        }
    }
}

fn skipped<'a>(reader: &mut Reader<'a>, length: usize) -> Option<Constant<'a>> {
    reader.skip(length)?;
    Some(Constant::Other)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a class `p/Toy` with one method, following JVMS 4.1.
    fn class(method: &str, descriptor: &str, flags: u16) -> Vec<u8> {
        let mut bytes = vec![0xCA, 0xFE, 0xBA, 0xBE, 0, 0, 0, 61];
        bytes.extend(7_u16.to_be_bytes());
        for text in ["p/Toy", method, descriptor] {
            bytes.push(1);
            bytes.extend(u16::try_from(text.len()).unwrap().to_be_bytes());
            bytes.extend(text.as_bytes());
        }
        bytes.extend([7, 0, 1]);
        bytes.extend([5, 0, 0, 0, 0, 0, 0, 0, 9]);
        // access, this_class 4, super_class, no interfaces, no fields, one method
        for number in [1, 4, 0, 0, 0, 1, flags, 2, 3, 0, 0] {
            bytes.extend(number.to_be_bytes());
        }
        bytes
    }

    fn main_class_name(bytes: &[u8]) -> Option<String> {
        main_classes([bytes].into_iter()).pop().map(|main| main.0)
    }

    #[test]
    fn java_25_allows_instance_and_non_public_main_methods() {
        for (descriptor, flags, expected) in [
            ("()V", 0, Some(Main::Instance)),
            ("([Ljava/lang/String;)V", STATIC, Some(Main::Static)),
            ("()V", PRIVATE, None),
            ("()I", PUBLIC, None),
        ] {
            let mut bytes = class("main", descriptor, flags);
            bytes[6..8].copy_from_slice(&JAVA_25.to_be_bytes());
            assert_eq!(parse(&bytes).unwrap().main, expected);
        }
    }

    #[test]
    fn class_with_a_public_static_main_is_found() {
        let good = class("main", "([Ljava/lang/String;)V", 0x0009);
        assert_eq!(main_class_name(&good).as_deref(), Some("p.Toy"));
        for other in [
            class("mean", "([Ljava/lang/String;)V", 0x0009),
            class("main", "()V", 0x0009),
            class("main", "([Ljava/lang/String;)V", 0x0001),
        ] {
            assert_eq!(main_class_name(&other), None);
        }
    }

    #[test]
    fn truncated_or_corrupt_class_files_never_panic() {
        let good = class("main", "([Ljava/lang/String;)V", 0x0009);
        for length in 0..good.len() - 2 {
            assert_eq!(main_class_name(&good[..length]), None, "{length} bytes");
        }
        for at in 0..good.len() {
            let mut bad = good.clone();
            bad[at] ^= 0xFF;
            let _ = main_class_name(&bad);
        }
    }
}
