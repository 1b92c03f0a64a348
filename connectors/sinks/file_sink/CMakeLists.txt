# SPDX-License-Identifier: Apache-2.0
sluice_connector(file_sink DEPS fmt::fmt sluice_writers sluice_offsets)
