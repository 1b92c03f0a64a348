# SPDX-License-Identifier: Apache-2.0
sluice_connector(lines_source DEPS sluice_listeners sluice_readers)
