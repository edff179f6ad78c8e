# .circleci/config.yml
version: 2.1
executors:
  gatehouse:
    docker:
      - image: cimg/python:3.14
    environment:
      GATEHOUSE_URL: https://gatehouse.example.com
      GATEHOUSE_PROJECT: payments
jobs:
  build:
    executor: gatehouse
    steps:
      - checkout
      - setup_remote_docker
      - run: make images         # your build and tests: docker buildx build --push --metadata-file api.json
      - run: |
          curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
          python3 gatehouse register api.json --report 'reports/api/*.xml'
          python3 gatehouse register worker.json --report 'reports/worker/*.xml'
          python3 gatehouse release
  deploy:                        # a separate job, so that rerunning it does not rebuild
    executor: gatehouse
    steps:
      - checkout
      - run:
          name: Deploy
          no_output_timeout: 2h  # allows time for approvals
          command: |
            curl -fsSL "$GATEHOUSE_URL/cli/gatehouse" -o gatehouse
            exec python3 gatehouse request production --wait --timeout 2h
workflows:
  release:
    jobs:
      - build:
          filters: &tags         # without a tag filter, a job does not run for tags
            tags: {only: /.*/}
            branches: {ignore: /.*/}
      - deploy:
          requires: [build]
          filters: *tags
