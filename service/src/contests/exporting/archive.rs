//! Writes the zip archive of an export. All functions block.

use std::io::{BufWriter, Seek, Write};

use judging::packages::{self, ProblemPackage};
use serde_json::Value;
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::write_failed;
use crate::Refusal;

pub(super) struct Archive<W: Write + Seek>(ZipWriter<BufWriter<W>>);

impl<W: Write + Seek> Archive<W> {
    /// Writes an archive with the files that `fill` adds.
    pub(super) fn write(
        out: W,
        fill: impl FnOnce(&mut Self) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let mut archive = Self(ZipWriter::new(BufWriter::new(out)));
        fill(&mut archive)?;
        archive
            .0
            .finish()
            .map_err(write_failed)?
            .flush()
            .map_err(write_failed)
    }

    pub(super) fn add(&mut self, path: &str, content: &[u8]) -> Result<(), Refusal> {
        let options = SimpleFileOptions::default().compression_level(Some(1));
        let path = judging::one_line::cleaned(path);
        self.0.start_file(path, options).map_err(write_failed)?;
        self.0.write_all(content).map_err(write_failed)
    }

    /// Adds an object or a list of objects, without their null properties.
    pub(super) fn add_json(&mut self, path: &str, mut value: Value) -> Result<(), Refusal> {
        let objects = match &mut value {
            Value::Array(all) => all.as_mut_slice(),
            one => std::slice::from_mut(one),
        };
        for object in objects.iter_mut().filter_map(Value::as_object_mut) {
            object.retain(|_, it| !it.is_null());
        }
        self.add(path, format!("{value:#}\n").as_bytes())
    }

    pub(super) fn add_problem(
        &mut self,
        dir: &str,
        package: &ProblemPackage,
    ) -> Result<(), Refusal> {
        let members = packages::list_package_entries(&package.root, &package.leniency);
        let members = members.map_err(|error| Refusal::internal("read a package", &error))?;
        packages::pack_into(&mut self.0, &members, dir).map_err(write_failed)
    }
}
