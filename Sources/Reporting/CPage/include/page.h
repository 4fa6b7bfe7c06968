#ifndef FAULTLINE_PAGE_H
#define FAULTLINE_PAGE_H

/// The script and style sheet from `Reporting/HTML/Page`, as null-terminated UTF-8 strings. The script is the
/// concatenation of all JavaScript files in that directory.
extern const char *const faultline_page_script, *const faultline_page_style;

#endif
