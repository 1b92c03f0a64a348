# SPDX-License-Identifier: Apache-2.0
sluice_connector(syslog_source DEPS sluice::sdk_listener fmt::fmt)
