# SPDX-License-Identifier: Apache-2.0
sluice_connector(meilisearch_sink DEPS sluice::sdk_mirror)
