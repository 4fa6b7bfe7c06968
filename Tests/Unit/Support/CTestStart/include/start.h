void faultline_tests_start(void);
