# .circleci/config.yml
version: 2.1
jobs:
  release:
    docker:
      - image: cimg/python:3.13
    environment:
      GATEHOUSE_URL: https://gatehouse.example.com
      GATEHOUSE_PROJECT: payments
    steps:
      - checkout
      - run: make images         # your build and tests: docker buildx build --push --metadata-file api.json
      - run:
          name: Release
          no_output_timeout: 2h  # allows time for approvals
          command: |
            curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
            python3 gatehouse register api.json --report 'reports/api/*.xml'
            python3 gatehouse register worker.json --report 'reports/worker/*.xml'
            python3 gatehouse release
            python3 gatehouse request production --wait --timeout 2h
workflows:
  release:
    jobs:
      - release:
          filters:
            tags: {only: /^v.*/}
            branches: {ignore: /.*/}
