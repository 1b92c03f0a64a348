# SPDX-License-Identifier: Apache-2.0
sluice_connector(nats_sink DEPS sluice_nats PACKAGE nats)
