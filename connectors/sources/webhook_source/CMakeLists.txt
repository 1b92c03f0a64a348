# SPDX-License-Identifier: Apache-2.0
sluice_connector(webhook_source DEPS sluice_http_server)
