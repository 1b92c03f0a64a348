# SPDX-License-Identifier: Apache-2.0
sluice_catalogue_test()
