# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(survey_fuzz DEPS sluice_readers)
