//! Releases the pages of this program's file that a server needed only for its start.
//!
//! They stay in the page cache, so using one again costs only a minor fault. But the kernel
//! reclaims them first, and they leave the resident set of the process.

use std::ops::Range;

/// Unmaps the program's code and constants. The kernel maps again what is still in use.
pub fn release() {
    for pages in read_only_segments() {
        for advice in [libc::MADV_COLD, libc::MADV_DONTNEED] {
            // SAFETY: these pages were never writable, so the file has their content.
            unsafe { libc::madvise(pages.start as *mut libc::c_void, pages.len(), advice) };
        }
    }
}

/// Returns the addresses of the whole pages in each segment that is not writable.
fn read_only_segments() -> Vec<Range<usize>> {
    let [table, count, page] = [libc::AT_PHDR, libc::AT_PHNUM, libc::AT_PAGESZ].map(|key| {
        // SAFETY: no pointers.
        unsafe { libc::getauxval(key) as usize }
    });
    // SAFETY: the program headers are mapped there for the life of the process.
    let headers = unsafe { std::slice::from_raw_parts(table as *const libc::Elf64_Phdr, count) };
    let Some(own) = headers.iter().find(|it| it.p_type == libc::PT_PHDR) else {
        return Vec::new();
    };
    let base = table - own.p_vaddr as usize;
    let is_read_only =
        |it: &&libc::Elf64_Phdr| it.p_type == libc::PT_LOAD && it.p_flags & libc::PF_W == 0;
    let pages = |it: &libc::Elf64_Phdr| {
        let start = base + it.p_vaddr as usize;
        start.next_multiple_of(page)..(start + it.p_filesz as usize) / page * page
    };
    headers.iter().filter(is_read_only).map(pages).collect()
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;
    use std::os::unix::fs::FileExt;

    /// Larger than the range around a fault that the kernel maps.
    static CONSTANT: [u8; 5 << 20] = [7; 5 << 20];
    /// The loader writes this pointer, and then makes its page read-only.
    static RELOCATED: &u8 = &CONSTANT[5 << 19];

    fn is_mapped(byte: &u8) -> bool {
        // SAFETY: no pointers.
        let page = std::ptr::from_ref(byte) as u64 / unsafe { libc::getauxval(libc::AT_PAGESZ) };
        let (pagemap, mut entry) = (std::fs::File::open("/proc/self/pagemap").unwrap(), [0; 8]);
        pagemap.read_exact_at(&mut entry, 8 * page).unwrap();
        u64::from_ne_bytes(entry) >> 63 == 1
    }

    #[test]
    fn released_pages_keep_their_content() {
        assert_eq!(**black_box(&RELOCATED), 7);
        assert!(is_mapped(RELOCATED));
        super::release();
        assert!(!is_mapped(RELOCATED));
        assert_eq!(**black_box(&RELOCATED), 7);
    }
}
