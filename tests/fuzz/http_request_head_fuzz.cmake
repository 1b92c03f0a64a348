# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(http_request_head_fuzz DEPS sluice::sdk_pure)
