# SPDX-License-Identifier: Apache-2.0
sluice_fuzzer(kafka_codec_fuzz DEPS sluice::runtime_store)
