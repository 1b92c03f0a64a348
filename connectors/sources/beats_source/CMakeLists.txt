# SPDX-License-Identifier: Apache-2.0
sluice_connector(beats_source DEPS sluice::sdk_listener fmt::fmt ZLIB::ZLIB)
