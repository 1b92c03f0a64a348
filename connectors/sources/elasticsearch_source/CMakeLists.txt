# SPDX-License-Identifier: Apache-2.0
sluice_connector(elasticsearch_source DEPS sluice_documents)
