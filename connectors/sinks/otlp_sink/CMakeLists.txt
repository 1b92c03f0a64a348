# SPDX-License-Identifier: Apache-2.0
sluice_connector(otlp_sink DEPS sluice_otlp)
