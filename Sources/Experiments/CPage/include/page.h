#ifndef FAULTLINE_PAGE_H
#define FAULTLINE_PAGE_H

/// The files in `Experiments/Pages/Page`, as UTF-8 with a zero at the end. The script is all files of JavaScript.
extern const char *const faultline_page_script, *const faultline_page_style;

#endif
