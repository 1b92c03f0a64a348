# SPDX-License-Identifier: Apache-2.0
sluice_connector(lines_source DEPS sluice::sdk_listener fmt::fmt sluice_readers)
