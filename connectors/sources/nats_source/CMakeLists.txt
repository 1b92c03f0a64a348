# SPDX-License-Identifier: Apache-2.0
sluice_connector(nats_source DEPS sluice_nats PACKAGE nats)
